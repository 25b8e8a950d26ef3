package tunnel

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOldTunnelsAreReplacedAndTheirStreamsLive(t *testing.T) {
	inBubble(t, func(x *fabric) {
		s, _ := x.open(newSink())
		time.Sleep(time.Minute)
		x.path.Heat(Spare) // a reason to be warm without any new stream
		synctest.Wait()
		began := x.now()
		worn := func(u *Tunnel) bool { return x.now()-u.Age() < began }
		for range 3 {
			x.path.renew(worn)
			synctest.Wait()
			if n := len(x.live(ForBeats)); n == 0 {
				t.Fatal("no beat vouches for the path meanwhile")
			}
			time.Sleep(time.Second)
			synctest.Wait()
		}
		if s.t.Err() != nil || len(x.changes) != 1 {
			t.Fatalf("the stream: %v; the path has changed: %v", s.t.Err(), x.changes)
		}
		for _, u := range x.path.dialled.appendTo(nil) {
			if worn(u) != (u == s.t) {
				t.Errorf("a tunnel is %s old, and the stream's is %t", u.Age(), u == s.t)
			}
		}
	})
}

func TestReviewLetsStreamsOutliveACertificateThatWasRenewed(t *testing.T) {
	inBubble(t, func(x *fabric) {
		s, _ := x.open(newSink())
		free := x.idle()[0]
		if n := Review([]*Tunnel{s.t, free}, func(*Tunnel) error { return ErrOld }); n != 0 {
			t.Errorf("%d tunnels count as refused", n)
		}
		time.Sleep(time.Second) // a free tunnel ends once its peer knows of the GOAWAY
		if synctest.Wait(); s.t.Err() != nil || free.Err() == nil {
			t.Errorf("the stream's tunnel: %v; the free one: %v", s.t.Err(), free.Err())
		}
	})
}
