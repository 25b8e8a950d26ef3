package builtinstore

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAClusterWithoutAVoteReportsTheDeadFounder(t *testing.T) {
	r := newRig(t)
	r.founder.reconcile(t)
	other := r.join("eu-west")
	other.reconcile(t)
	want := func(c *cluster, self federation.ClusterName, connected bool, want map[federation.ClusterName]bool) {
		t.Helper()
		r.view.Self, r.view.Store.Connected = self, connected
		if diff := cmp.Diff(want, must(c.ProbeVoters(t.Context()))); diff != "" {
			t.Errorf("in %s, connected %t:\n%s", self, connected, diff)
		}
		if diff := cmp.Diff(want, *c.probed.Load()); diff != "" {
			t.Errorf("the budget in %s goes by another result:\n%s", self, diff)
		}
	}
	want(other, "eu-west", true, nil)
	want(other, "eu-west", false, map[federation.ClusterName]bool{"us-east": true})

	if err := r.founder.writeKeyPair(t.Context(), SecretClient, nil, must(other.keyPair(t.Context(), SecretClient))); err != nil {
		t.Fatal(err)
	}
	want(r.founder, "us-east", true, map[federation.ClusterName]bool{"us-east": true})

	r.stop()
	want(other, "eu-west", false, map[federation.ClusterName]bool{"us-east": false})
	want(other, "eu-west", true, nil)
}
