package reconcile

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestAPortThatNoExporterAdmitsHasASentence(t *testing.T) {
	services := []explain.Service{{Service: "app/ledger", Port: 80, From: "eu-west", AccessDenied: true, Candidates: []explain.Candidate{{Cluster: "us-west"}, {Cluster: "us-east"}}}}
	new(View).AddAnswers(services)
	const want = "No exporter of app/ledger admits eu-west: the AccessPolicies of us-east, us-west allow none of its callers."
	if d := services[0].Diagnosis; d == nil || d.Cause != explain.CauseDenied || d.Finding != want || services[0].Troubled() {
		t.Errorf("got %+v", d)
	}
}
