package main

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestExplainAndPlanSayWhyAServiceIsNotImported(t *testing.T) {
	denied := routing.Candidate{Cluster: "us-west", Reason: routing.ReasonAccessDenied}
	denied.Trace[routing.CheckMember] = routing.Out
	port := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}
	var out strings.Builder
	explainTable(&out, explain.Explained([]routing.Decision{{Port: port, Consumer: "us-east", Candidates: []routing.Candidate{denied}}}))
	planServiceText(&out, explain.PlanService{Service: "shop/checkout", Port: 80, Denials: []explain.PlanDenial{{Cluster: "us-east", Exporters: []string{"us-west"}, NoImport: true}}})
	for _, want := range []string{
		"shop/checkout:80 is not imported in us-east: AccessDenied",
		"changes if: an enforced AccessPolicy in namespace shop of us-west allows the cluster us-east",
		"from us-east:  the access rules of us-west allow no caller: not imported",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing from:\n%s", want, out.String())
		}
	}
}
