package gossip

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAPeerWhoseConnectionOnlyStalledIsAskedBeforeThoseThatNeverHear(t *testing.T) {
	e := newEnv(DefaultConfig(), time.Now(), nil)
	m := newMembership(e, newPeerSet(e), newLinkSet(nil))
	now := m.now()
	m.silent["owner"] = map[federation.ClusterName]time.Duration{"a": now, "b": now, "c": now, "stalled": now - time.Second}
	got := m.relaysFor("owner", []*link{{peer: "a"}, {peer: "b"}, {peer: "c"}, {peer: "stalled"}})
	if len(got) != relays || got[0].peer != "stalled" {
		t.Errorf("%d are asked, first %s; want %d, first the stalled one", len(got), got[0].peer, relays)
	}
}
