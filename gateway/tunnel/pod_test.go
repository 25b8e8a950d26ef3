package tunnel

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/routefeed/wiretest"
)

var (
	podsHello = Hello{Version: 1, Purpose: ForData, Sent: time.Hour, Instance: "causeway-gateway-0", Cluster: "eu-west", Resumes: true, Pods: true}
	podOpen   = Open{Port: sampleOpen.Port, Budget: 150 * time.Millisecond, Sent: time.Second, Client: netip.MustParseAddrPort("10.0.0.7:40000"), Pod: "db-0"}
)

func TestWirePayloadsOfPodsMeanTheSame(t *testing.T) {
	if h, err := DecodeHello(wiretest.Bytes(t, "hello-pods", nil)[HeaderLen:]); err != nil || h != podsHello {
		t.Errorf("hello-pods: %+v, %v", h, err)
	}
	if o, err := DecodeOpen(wiretest.Bytes(t, "open-pod", nil)[HeaderLen:]); err != nil || o != podOpen {
		t.Errorf("open-pod: %+v, %v", o, err)
	}
}

func TestOpenWhosePodIsCutOrEmptyIsMalformed(t *testing.T) {
	whole := podOpen.Append(nil)
	name := len(whole) - len(podOpen.Pod)
	for _, payload := range [][]byte{whole[:name-1], whole[:name], whole[:len(whole)-1], append(whole[:name-1:name-1], 0)} {
		if o, err := DecodeOpen(payload); !errors.Is(err, ErrBadFrame) {
			t.Errorf("%x reads as %+v, %v", payload, o, err)
		}
	}
}

func TestPodIsNamedOnlyAfterAHelloThatAnnouncesPods(t *testing.T) {
	for fixture, want := range map[string]error{"hello-data": ErrPodsUnsupported, "hello-pods": nil} {
		for _, dialer := range []bool{true, false} {
			near, far := net.Pipe()
			tun := New(near, Config{Dialer: dialer, Instance: "gw", Cluster: "us-east", Peer: "eu-west"}, Hooks{}, func() time.Duration { return time.Second })
			var running sync.WaitGroup
			running.Go(func() { _ = tun.Run(t.Context()) })
			running.Go(func() { _, _ = io.Copy(io.Discard, far) })
			if _, err := tun.Open(podOpen); !errors.Is(err, ErrPodsUnsupported) {
				t.Errorf("before HELLO: %v", err)
			}
			if _, err := far.Write(wiretest.Bytes(t, fixture, nil)); err != nil {
				t.Error(err)
			}
			if err := tun.awaitSupport(t.Context(), podOpen); !errors.Is(err, want) {
				t.Errorf("waiting for %s: %v, want %v", fixture, err, want)
			}
			if _, err := tun.Open(podOpen); !errors.Is(err, want) {
				t.Errorf("after %s: %v, want %v", fixture, err, want)
			}
			tun.Close(ErrClosed)
			running.Wait()
		}
	}
}

func TestTunnelToAPeerWithoutPodsStaysForOtherStreams(t *testing.T) {
	inBubble(t, func(x *fabric) {
		before := x.path.View()
		for range 3 * before.Idle {
			if _, _, err := x.path.Open(x.t.Context(), podOpen); !errors.Is(err, ErrPodsUnsupported) {
				x.t.Fatalf("got %v", err)
			}
		}
		if after := x.path.View(); before.Idle == 0 || after.Idle < before.Idle || after.Load() != 0 {
			x.t.Errorf("before: %+v, after: %+v", before, after)
		}
	})
}
