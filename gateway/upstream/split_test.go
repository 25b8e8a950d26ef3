package upstream

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
)

func TestAWaitForABusyPeerIsThePeersForOneRequestOnly(t *testing.T) {
	const held, took = 900 * time.Millisecond, time.Second
	c, first := New(Config{}, Deps{}), Conn{held: held}
	for name, want := range map[string]struct {
		up    Conn
		peer  time.Duration
		by    table.Source
		sound bool
	}{
		"the request that has waited": {first, held, table.SourcePeer, false},
		"a further one":               {first.Reused(), 0, table.SourcePod, true},
	} {
		split, by, sound := want.up.Split(c, took, httpproxy.Timing{}), want.up.Silence(c, took), want.up.Sound(c, took)
		if split.Peer != want.peer || split.Pod != took-want.peer || by != want.by || sound != want.sound {
			t.Errorf("%s: its time is %+v, a silence is blamed on %v, and the way is sound: %t", name, split, by, sound)
		}
	}
}
