package reconcile

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

// looking steps once a second, with a gateway that answers each look and a store that has this member's presence. It returns
// the last view, and the number of looks.
func (r *rig) looking(seconds int, failed uint32) (v *View, looks int) {
	for range seconds {
		r.now += time.Second
		out, report := r.step(), table.GatewayReport{Instance: "gw-1"}
		for _, o := range out.Looks {
			looks++
			report.Looks = append(report.Looks, table.LookResult{Look: o.Run, Port: port, Check: federation.StandbyCheck{Check: "GET /", Sent: 8, Failed: failed}})
		}
		r.report(report)
		st := *r.in.Store.State
		home := federation.MoveReport{Checks: []federation.Finding{{Service: port, Evidence: federation.EvidenceChecks}}}
		st.Presence = map[federation.ClusterName]federation.Presence{"us-east": out.Presence, "us-west": {Moves: home}}
		r.store(st)
		v = out.View
	}
	return v, looks
}

func TestNewPodsGetANewLookAndOnlyAPassEndsAFailure(t *testing.T) {
	r, st := ready(), stored()
	st.DrillRuns = map[string]federation.DrillRun{"d": {
		Proofs:   []federation.DrillProof{{Region: "us-west", Service: port, Passed: true, Evidence: federation.EvidenceCalls}},
		Findings: []federation.Finding{{Service: port, Cluster: "us-east", Evidence: federation.EvidenceCalls, Pods: destination.Sample([]string{"10.0.1.1:8080"})}},
	}}
	r.store(st)
	r.report(table.GatewayReport{Instance: "gw-1"})
	if v, looks := r.looking(10, 0); looks > 0 || !v.Proofs("us-west")[port].Proves() {
		t.Fatalf("with the drilled pods: %d looks, %+v", looks, v.Proofs("us-west")[port])
	}

	r.serve(PortEndpoints{Ready: []string{"10.0.1.2:8080"}, Total: 1})
	if r.looking(1, 8); !slices.Contains(r.moves.report.Looks[0].Clusters, "us-west") {
		t.Errorf("the other exporter is not asked: %+v", r.moves.report.Looks)
	}
	if v, _ := r.looking(10, 8); len(v.FailedDestinations()) != 1 || !v.Proofs("us-west")[port].Old || v.Proofs("us-west")[port].Proves() {
		t.Fatalf("with broken pods: %v, %+v", v.FailedDestinations(), v.Proofs("us-west")[port])
	}
	if v, looks := r.looking(3600, 8); len(v.FailedDestinations()) != 1 || looks > 60 {
		t.Fatalf("an hour later: %v, after %d looks", v.FailedDestinations(), looks)
	}
	if v, _ := r.looking(70, 0); len(v.FailedDestinations()) > 0 {
		t.Fatalf("after their repair: %v", v.FailedDestinations())
	}
	if _, looks := r.looking(600, 0); looks > 0 {
		t.Errorf("%d further looks at the same pods", looks)
	}
}
