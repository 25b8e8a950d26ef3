package main

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestTheLastLineCountsWhatIsOverCapacityOrUnknown(t *testing.T) {
	for want, b := range map[string]routing.Burden{
		"and meet their objectives.": {Known: true, After: 0.4, Surge: routing.Surge{LoadKnown: true, Load: 0.8}},
		"endpoints. Over capacity: 0, or 1 with the lost clusters' users. Capacity unknown: 0.": {Known: true, After: 0.8, Surge: routing.Surge{LoadKnown: true, Load: 1.6}},
		"endpoints. Over capacity: 1, or 1 with the lost clusters' users. Capacity unknown: 0.": {Known: true, After: 1.5, Surge: routing.Surge{LoadKnown: true, Load: 1.5}},
		"endpoints. Over capacity: 0, or 0 with the lost clusters' users. Capacity unknown: 1.": {},
	} {
		b.Cluster, b.Takes = "us-west", true
		s := explain.SimulationOf("eu-west", routing.Simulation{Services: []routing.Impact{{Callers: []routing.Reroute{{Cluster: "eu-west"}}, Targets: []routing.Burden{b}}}})
		var text strings.Builder
		if simulateText(&text, []explain.Simulation{s}); !strings.HasSuffix(text.String(), want+"\n") || s.Broken || lacksHeadroom(s) != strings.Contains(want, "Over") {
			t.Errorf("want %q:\n%s", want, &text)
		}
	}
}

func TestSimulateSaysWhatStandsInAStandbysWay(t *testing.T) {
	east, west := routing.Shares{"us-east": 1000}, []federation.ClusterName{"us-west"}
	drained := routing.Impact{
		Callers: []routing.Reroute{{Cluster: "eu-west", Before: east, After: routing.Shares{"us-west": 1000}}},
		Targets: []routing.Burden{{Cluster: "us-west", Takes: true}}, Drained: west,
	}
	fenced := routing.Impact{Callers: []routing.Reroute{{Cluster: "eu-west", Before: east, Dark: true}}, Broken: []string{"no cluster is left"}, Promotable: west}
	for _, c := range []struct {
		impact routing.Impact
		want   []string
	}{
		{drained, []string{"Outcome: Standby drained.", "If us-east is lost, 1 service moves to a drained cluster.", "us-west (drained)"}},
		{fenced, []string{"Outcome: Needs promotion.", "--to us-west", "us-west (after a promotion)"}},
	} {
		s := explain.SimulationOf("eu-west", routing.Simulation{Services: []routing.Impact{c.impact}})
		s.Conclude("us-east", nil)
		var text strings.Builder
		simulateText(&text, []explain.Simulation{s})
		readinessText(&text, []explain.Simulation{s})
		for _, want := range c.want {
			if !strings.Contains(text.String(), want) {
				t.Errorf("want %q:\n%s", want, &text)
			}
		}
	}
}

func TestAServiceWithoutPodsIsNotSaidToKeepEndpoints(t *testing.T) {
	s := explain.SimulationOf("eu-west", routing.Simulation{Services: []routing.Impact{{DarkAlready: []federation.ClusterName{"eu-west"}}}})
	var text strings.Builder
	simulateText(&text, []explain.Simulation{s})
	if got := text.String(); strings.Contains(got, "keep eligible") || !strings.Contains(got, "eu-west has no eligible endpoints now") || !strings.Contains(got, "1 already have no") {
		t.Error(got)
	}
}
