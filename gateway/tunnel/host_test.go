package tunnel

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestHostThatTakesConnectionsOnWhichNobodySpeaksIsHung(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.stallAll()
		x.setRefuse(fmt.Errorf("%w: deadline exceeded", ErrHung))
		time.Sleep(3 * time.Second)
		synctest.Wait()
		if v := x.path.View(); v.State != table.PathDown || !v.Hung || v.Refused {
			t.Fatalf("%+v", v)
		}
		x.setRefuse(nil)
		time.Sleep(3 * time.Second)
		synctest.Wait()
		if v := x.path.View(); v.State != table.PathUp || v.Hung {
			t.Fatalf("after it went on: %+v", v)
		}
	})
}

func TestOnlyAPeerThatGoesOnBeatingDoesNotHearUs(t *testing.T) {
	for name, c := range map[string]struct {
		goesOn time.Duration // after its answers have stopped
		want   bool
	}{
		"both ways are broken":     {2 * oneWay, false},
		"only our way is":          {2 * time.Second, true},
		"it has never beaten here": {-1, false},
	} {
		inBubble(t, func(x *fabric) {
			peer := &Tunnel{}
			if c.goesOn >= 0 {
				x.path.PeerBeats(peer)
			}
			x.stallAll()
			x.setRefuse(errRefused)
			if c.goesOn >= 0 {
				time.Sleep(c.goesOn)
				peer.heard.Store(int64(x.now()))
				x.path.PeerBeatsEnd(peer) // it has given up in its turn
			}
			time.Sleep(4 * time.Second)
			synctest.Wait()
			if v := x.path.View(); v.State != table.PathDown || v.Unheard != c.want {
				t.Errorf("%s: it is %s, unheard %t, want %t", name, v.State, v.Unheard, c.want)
			}
		})
	}
}

// A path in use is given up within a second, and a peer that has no use for it beats once a second.
func TestPeerThatBeatsAfterThePathWasGivenUpDoesNotHearUs(t *testing.T) {
	inBubble(t, func(x *fabric) {
		peer := &Tunnel{}
		x.path.PeerBeats(peer)
		x.stallAll()
		x.setRefuse(errRefused)
		for x.path.View().State != table.PathDown {
			time.Sleep(50 * time.Millisecond)
		}
		if x.path.View().Unheard {
			t.Fatal("it has said nothing since")
		}
		time.Sleep(100 * time.Millisecond)
		peer.heard.Store(int64(x.now()))
		time.Sleep(4 * time.Second)
		synctest.Wait()
		if v := x.path.View(); v.State != table.PathDown || !v.Unheard {
			t.Errorf("it is %s, unheard %t", v.State, v.Unheard)
		}
	})
}
