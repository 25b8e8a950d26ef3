package reconcile

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestFailoversNameWhyAClusterWasLeft(t *testing.T) {
	decide := func(cs ...routing.Candidate) map[federation.ServicePort]routing.Decision {
		return map[federation.ServicePort]routing.Decision{port: {Port: port, Candidates: cs}}
	}
	in := func(c federation.ClusterName) routing.Candidate {
		return routing.Candidate{Cluster: c, In: true, Share: 1}
	}
	dead := func(c federation.ClusterName) routing.Candidate {
		return routing.Candidate{Cluster: c, In: true, LastResort: true, Verdict: federation.Verdict{Kind: federation.GatewayDown}}
	}
	out := func(c federation.ClusterName) routing.Candidate {
		return routing.Candidate{Cluster: c, Reason: routing.ReasonNoReadyEndpoints}
	}
	var f failovers
	for i, step := range []struct {
		decisions map[federation.ServicePort]routing.Decision
		want      string // "from>to cause"
	}{
		{decide(in("a"), in("b")), ""},
		{decide(in("a"), in("b")), ""},
		{decide(dead("a"), in("b")), "a>b GatewayDown"},
		{decide(in("a"), in("b")), "b>a Preferred"},
		{decide(routing.Candidate{Cluster: "a", In: true, LastResort: true, Reason: routing.ReasonDrained}, in("b")), "a>b Drained"},
		{decide(in("a"), in("b")), "b>a Preferred"},
		{nil, ""}, // a round without a store forgets nothing
		{decide(out("a"), in("b")), "a>b NoReadyEndpoints"},
		{decide(out("a"), out("b")), ""},
		{decide(in("a"), out("b")), "b>a NoReadyEndpoints"},
		{decide(in("b")), "a>b Withdrawn"},
	} {
		got := ""
		for _, m := range f.note(step.decisions) {
			got += string(m.From) + ">" + string(m.To) + " " + m.Cause
		}
		if got != step.want {
			t.Errorf("step %d: %q, want %q", i, got, step.want)
		}
	}
}
