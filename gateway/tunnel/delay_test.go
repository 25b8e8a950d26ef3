package tunnel

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestWhatWaitedWhileWeHungIsLateHoweverLongThatWas(t *testing.T) {
	for _, hung := range []time.Duration{10 * time.Second, 90 * time.Second, time.Hour} {
		var f delayFloor
		const then, theirs = 50 * time.Second, 7 * time.Hour
		f.sample(then, theirs)
		f.sample(then+hung, theirs) // a PING that has waited too
		if got := f.late(then+hung, theirs); got < hung*99/100 {
			t.Errorf("after %s an OPEN of then is %s late", hung, got)
		}
	}
}

func TestClocksThatDriftApartMakeNothingLate(t *testing.T) {
	for _, every := range []time.Duration{3 * time.Second, 100 * time.Second, time.Hour} {
		var f delayFloor
		for now := every; now < 24*time.Hour; now += every {
			theirs := now - now/10_000 // 100 ppm
			if got := f.late(now, theirs); got > 20*time.Millisecond {
				t.Fatalf("with a sample each %s a punctual frame is %s late after %s", every, got, now)
			}
			f.sample(now, theirs)
		}
	}
}

func TestAnOpenThatWaitedBehindAHandshakeExpires(t *testing.T) {
	const budget = 200 * time.Millisecond
	for name, c := range map[string]struct {
		handshake, unread time.Duration
		aborted, expired  bool
	}{
		"all is quick":                   {},
		"the handshake is only slow":     {handshake: 3 * time.Second},
		"the server hangs":               {handshake: time.Second, unread: time.Second, expired: true},
		"it hangs, and the opener quits": {handshake: time.Second, unread: time.Second, aborted: true, expired: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var work sync.WaitGroup
				defer work.Wait()
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				began := time.Now()
				now := func() time.Duration { return time.Minute + time.Since(began) }
				near, far := net.Pipe()
				opener := New(near, Config{Dialer: true, Instance: "gw", Cluster: "us", Peer: "eu"}, Hooks{}, now)
				work.Go(func() { _ = opener.Run(ctx) })
				work.Go(func() {
					if s, err := opener.Open(Open{Port: sampleOpen.Port, Budget: budget}); err == nil && c.aborted {
						s.Abort()
					}
				})
				time.Sleep(c.unread)
				expired := make(chan bool, 1)
				server := New(far, Config{Instance: "gw", Cluster: "eu", Peer: "us", Handshake: c.handshake},
					Hooks{OnOpen: func(in *Incoming) { expired <- in.Expired() }}, now)
				work.Go(func() { _ = server.Run(ctx) })
				if got := <-expired; got != c.expired {
					t.Errorf("expired is %t", got)
				}
			})
		})
	}
}
