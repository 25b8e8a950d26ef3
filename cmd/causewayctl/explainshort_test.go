package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestExplainIsShortUnlessAskedForMore(t *testing.T) {
	s := service()
	s.Diagnosis = &explain.Diagnosis{Cause: explain.CausePodsFail, Finding: "Pods in us-east fail.", Next: "Check the pods."}
	s.Answers, s.Burn, s.OnPartition = &explain.Answers{Calls: 9}, &explain.Burn{Last5m: 88, Last1h: 20}, "Demote"
	s.Candidates[1].Share, s.Candidates[1].Want, s.Candidates[1].Steps = 1, 1, []explain.Step{{Rule: "drain", Outcome: "passed", Value: "none", Origin: "policy store"}}
	want := []string{
		"Pods in us-east fail.",
		"Next step: Check the pods.",
		"",
		"shop/checkout:80 from eu-west goes to us-east",
		"The error budget burns: 88 times as fast as the objectives allow over 5 minutes, and 20 times over an hour",
		"Ordered by default",
		"",
		"CLUSTER REGION IN TIER SHARE WANTED WHY READY ERRORS RTT",
		"us-west us-west out - 0.0% 0.0% Withdrawn unknown - -",
		"us-east us-east in 0 100.0% 100.0% Healthy 2/3 0.0% -",
		"",
		"Add --verbose for what callers got, the settings in force and the result of each routing rule.",
	}
	if diff := cmp.Diff(want, table(t, func(w io.Writer) { explainShort(w, []explain.Service{s}) })); diff != "" {
		t.Error(diff)
	}
	verbose := table(t, func(w io.Writer) { explainTable(w, []explain.Service{s}) })
	for _, line := range append(want[:6], "Callers got overall", "drain passed none", "cannot reach is tried last (onPartition: Demote)", "counts however old it is") {
		wantLine(t, verbose, line)
	}
}

func TestStatusOfANamespaceHasOnlyItsServices(t *testing.T) {
	burning, other := service(), service()
	burning.Burn, other.Service = &explain.Burn{Last5m: 88, Last1h: 88}, "shop-eu/ledger"
	all := explain.Status{
		Cluster: "eu-west", Members: []explain.Member{{Name: "us-east"}}, Services: []explain.Service{burning, other}, APIServerLost: true,
		Holds: []explain.Hold{{Service: other.Service}}, Fences: []explain.Fence{{Service: other.Service}},
	}
	lines := table(t, func(w io.Writer) { namespaceTable(w, all.OfNamespace("shop"), "shop") })
	wantLine(t, lines, "API SERVER LOST")
	wantLine(t, lines, "shop/checkout 80 - Burning the error budget burns 88 times as fast")
	if slices.ContainsFunc(lines, func(l string) bool { return strings.Contains(l, "ledger") || strings.HasPrefix(l, "MEMBER") }) {
		t.Errorf("got more than the namespace:\n%s", strings.Join(lines, "\n"))
	}
	wantLine(t, table(t, func(w io.Writer) { namespaceTable(w, all.OfNamespace("shpo"), "shpo") }), "eu-west imports no service of namespace shpo")
	wantLine(t, table(t, func(w io.Writer) { statusTable(w, all) }), "shop-eu/ledger 80 us-east")
}
