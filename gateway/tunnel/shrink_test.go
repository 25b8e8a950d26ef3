package tunnel

import (
	"testing"
	"time"
)

func TestIdleTunnelsMakeWayWhenThereIsNoRoom(t *testing.T) {
	for name, c := range map[string]struct {
		heat        Heat
		beats       bool // the peer reaches us
		least, most int
	}{
		"a path that is wanted": {Hot, true, 2, 2},
		"one that is not":       {Cold, true, 0, 0},
		"the peer's only way":   {Cold, false, 10, maxWarm},
	} {
		inBubble(t, func(x *fabric) {
			if x.path.Heat(c.heat); c.beats {
				x.path.PeerBeats(x.path.watches[0].Load().t)
			}
			x.path.mu.Lock()
			x.path.target = 20 // as after a burst
			x.path.mu.Unlock()
			x.path.ask()
			time.Sleep(soleGrace)
			(&Set{deps: x.path.deps, sorted: []*Path{x.path}}).Shrink()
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
		x.path.shrink(x.now())
		if got := x.path.View().Idle; got != x.path.cfg.Warm {
			t.Errorf("a path that carries a stream has %d idle tunnels left", got)
		}
	})
}
