package reconcile

import (
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestOnlyALabelledExportHasAHealthPathAndItFollowsPodsAndDrills(t *testing.T) {
	r := ready()
	if got := r.step().Table.ServiceHealth; got != nil {
		t.Errorf("without the label: %v", got)
	}
	s := stored()
	s.Exports[checkout][0].Labels = map[string]string{api.LabelHealthPath: "true"}
	r.store(s)
	want := func(want table.ServiceHealth) {
		t.Helper()
		if next := r.step().Table; next == nil || next.ServiceHealth[checkout] != want {
			t.Errorf("got the table %+v, want one with %v", next, want)
		}
	}
	want(table.ServiceHealth{Healthy: true, Reason: "Serving"})
	r.in.Drills.Struck = []federation.DrillTarget{{Region: "us-east"}}
	want(table.ServiceHealth{Reason: "Drill"})
	r.in.Drills.Struck[0].Service = federation.ServiceName{Namespace: "shop", Name: "other"}
	want(table.ServiceHealth{Healthy: true, Reason: "Serving"})
	r.serve(PortEndpoints{Terminating: []string{"10.0.1.1:8080"}})
	want(noReadyEndpoints)
}

func noRuling(federation.ServiceName) routing.Ruling { return routing.Ruling{} }

// It goes through every combination of two clusters' states, as each of them sees it.
func TestDrainsNeverTakeTheLastHealthyPath(t *testing.T) {
	const drainedBit, podlessBit, struckBit, deadBit, unlabelledBit, states = 1, 2, 4, 8, 16, 32
	clusters := []federation.ClusterName{"us-east", "us-west"}
	for n := range states * states {
		state, s := []int{n % states, n / states}, stored()
		in := routing.Inputs{Members: s.Members, Exports: s.Exports, Verdicts: map[federation.ClusterName]federation.Verdict{},
			Health: map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{}}
		var struck []federation.DrillTarget
		for i, c := range clusters {
			if state[i]&drainedBit != 0 {
				in.Drains = append(in.Drains, federation.Drain{Cluster: c})
			}
			if state[i]&podlessBit == 0 {
				in.Health[c] = map[federation.ServicePort]federation.HeldRecord{port: {HealthRecord: federation.HealthRecord{Ready: 1}}}
			}
			if state[i]&struckBit != 0 {
				struck = append(struck, federation.DrillTarget{Cluster: c})
			}
			if in.Verdicts[c] = (federation.Verdict{Kind: federation.Reachable}); state[i]&deadBit != 0 {
				in.Verdicts[c] = federation.Verdict{Kind: []federation.VerdictKind{federation.ClusterDown, federation.ControlPlaneDown}[i]}
			}
			if state[i]&unlabelledBit == 0 {
				s.Exports[checkout][i].Labels = map[string]string{healthPathLabel: "true"}
			}
		}
		for i, c := range clusters {
			in.Self = c
			own, other := state[i]&(drainedBit|podlessBit|struckBit), state[1-i]
			want := own == 0 || own == drainedBit && other != 0
			if got := serviceHealth([]federation.ServiceName{checkout}, &in, struck, noRuling)[checkout]; got.Healthy != want {
				t.Errorf("own state %05b, the other's %05b: %v", state[i], other, got)
			}
		}
	}
}

func TestALoadBalancerGetsTheDrainedClusterRatherThanTheFailingOne(t *testing.T) {
	s := stored()
	in := routing.Inputs{Members: s.Members, Exports: s.Exports, Drains: []federation.Drain{{Cluster: "us-west"}},
		Verdicts: map[federation.ClusterName]federation.Verdict{}, Health: map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{}}
	for i, c := range []federation.ClusterName{"us-east", "us-west"} {
		s.Exports[checkout][i].Labels, in.Verdicts[c] = map[string]string{healthPathLabel: "true"}, federation.Verdict{Kind: federation.Reachable}
		failing := federation.Measure{Known: true, PerMille: []uint16{1000, 0}[i]}
		in.Health[c] = map[federation.ServicePort]federation.HeldRecord{port: {HealthRecord: federation.HealthRecord{Ready: 1, Failing: failing}}}
	}
	for c, want := range map[federation.ClusterName]table.ServiceHealth{"us-east": degradedLeft, "us-west": lastResort} {
		in.Self = c
		if got := serviceHealth([]federation.ServiceName{checkout}, &in, nil, noRuling)[checkout]; got != want {
			t.Errorf("%s: %v", c, got)
		}
	}
}
