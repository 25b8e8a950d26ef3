package reconcile

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

// With the policy store lost nobody could read it in the registration, nor that it is over.
func TestGossipOnAnAPIServerOverridesTheRegistration(t *testing.T) {
	for _, registered := range []bool{false, true} {
		r, s := ready(), stored()
		m := s.Members["us-west"]
		m.APIServerLost = registered
		s.Members["us-west"] = m
		r.store(s)
		if got := evidence(r.round(), nil)["us-west"].Owner.APIServerLost; got != registered {
			t.Errorf("registered as lost: %t, read as %t", registered, got)
		}
		r.peers.APIServers = map[federation.ClusterName]bool{"us-west": registered}
		if got := evidence(r.round(), nil)["us-west"].Owner.APIServerLost; got == registered {
			t.Errorf("registered as lost: %t, its leader says the contrary, and is not believed", registered)
		}
	}
}

func TestALeaseCountsOnlyWhileTheStoreWouldTellOfItsEnd(t *testing.T) {
	for _, leased := range []bool{false, true} {
		for _, connected := range []bool{false, true} {
			r, s := ready(), stored()
			if leased {
				s.Presence = map[federation.ClusterName]federation.Presence{"us-west": {Cluster: "us-west"}}
			}
			r.store(s)
			r.in.Store.Client.Connected = connected
			if got := evidence(r.round(), nil)["us-west"].Owner.Leased; got != (leased && connected) {
				t.Errorf("with a lease %t and a connection %t it counts: %t", leased, connected, got)
			}
		}
	}
}

func TestAClusterWithoutRecordsIsHeardByItsHeartbeats(t *testing.T) {
	r := ready()
	if got := evidence(r.round(), nil)["us-west"].Owner.Age; got >= 0 {
		t.Errorf("never heard, and %s old", got)
	}
	r.peers.Spoken = map[federation.ClusterName]time.Duration{"us-west": time.Second}
	if got := evidence(r.round(), nil)["us-west"].Owner.Age; got != time.Second {
		t.Errorf("heard a second ago, and %s old", got)
	}
}

func TestHintsOfAPeerAreThoseOnItAndItsOwnOnUs(t *testing.T) {
	on, ofUs := federation.Leg{From: "c", To: "b"}, federation.Leg{From: "b", To: "a"}
	legs := []federation.Leg{on, ofUs, {From: "b", To: "c"}, {From: "a", To: "b"}, {From: "c", To: "a"}}
	if d := cmp.Diff([]federation.Leg{on, ofUs}, hintsByPeer(legs, "a")["b"]); d != "" {
		t.Error(d)
	}
}
