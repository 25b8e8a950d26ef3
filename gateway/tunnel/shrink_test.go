package tunnel

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/prober"
)

func TestIdleTunnelsMakeWayWhenThereIsNoRoom(t *testing.T) {
	for name, c := range map[string]struct {
		heat        Heat
		beats       bool // the peer reaches us
		least, most int
	}{
		"a path that is wanted": {Hot, true, 2, 2},
		"one that is not":       {Cold, true, 0, 0},
		"the peer's only way":   {Cold, false, 10, 64},
	} {
		inBubble(t, func(x *fabric) {
			if x.path.Heat(c.heat); c.beats {
				x.path.PeerBeats(&Tunnel{})
			}
			time.Sleep(prober.SoleGrace)
			x.local = func() Local { return &quickEnd{} }
			var burst []*Stream
			for range 20 {
				s, _, err := x.path.Open(x.t.Context(), plainOpen)
				if err != nil || s.Await(x.t.Context()) != nil {
					t.Fatal(err)
				}
				burst = append(burst, s)
			}
			for _, s := range burst {
				_, _ = s.Relay(&quickEnd{})
			}
			time.Sleep(time.Second) // for the dials that are under way
			setOf(x.path).Shrink()
			time.Sleep(time.Second)
			if got := x.path.View().Idle; got < c.least || got > c.most {
				t.Errorf("%s keeps %d, want %d to %d", name, got, c.least, c.most)
			}
		})
	}
}

func TestShrinkingClosesNothingThatWouldBeDialledAgain(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.open(newSink())
		x.path.Heat(Cold)
		time.Sleep(time.Second)
		x.path.shrink()
		if got := x.path.View().Idle; got != x.path.cfg.Warm {
			t.Errorf("a path that carries a stream has %d idle tunnels left", got)
		}
	})
}

func TestAShrunkPoolDoesNotGrowBackAtOnce(t *testing.T) {
	inBubble(t, func(x *fabric) {
		setOf(x.path).Shrink()
		for range 64 {
			defer x.connect(plainOpen).Stream().Abort()
		}
		if time.Sleep(time.Second); x.path.View().Shared > 16 {
			t.Errorf("64 streams have brought the pool to %d tunnels", x.path.View().Shared)
		}
	})
}

func setOf(p *Path) *Set {
	s := &Set{deps: p.deps}
	s.index.Store(indexOf(map[Key]*entry{p.key: {path: p}}))
	return s
}
