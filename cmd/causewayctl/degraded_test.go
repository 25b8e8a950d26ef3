package main

import (
	"io"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	routetable "github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestExplainAndStatusShowADegradedClusterWithItsEvidence(t *testing.T) {
	const evidence = "41 % of calls got no answer in us-east, 0 % in us-west"
	s := explain.Service{Service: "shop/checkout", Port: 80, From: "eu-west", Goes: "us-west", Rule: "default", Candidates: []explain.Candidate{
		{Cluster: "us-east", In: true, Reason: "Degraded", Share: 0.05, Want: 1, Degraded: &explain.Degraded{
			Symptom: "Abandoned", Evidence: evidence, Here: 0.41, Better: "us-west", Moved: 0.95,
		}},
		{Cluster: "us-west", In: true, Tier: 1, Reason: "Healthy", Share: 0.95},
	}}
	lines := table(t, func(w io.Writer) { explainTable(w, []explain.Service{s}) })
	wantLine(t, lines, "shop/checkout:80 from eu-west goes to us-west 95")
	wantLine(t, lines, "Degraded in us-east: "+evidence+"; 95 % of its traffic has moved")
	wantLine(t, lines, "us-east in 0 5.0% 100.0% Degraded unknown - - 41.0%")

	gateway := explain.Gateway{Instance: "gw-0", DegradedPaths: []explain.DegradedPath{{Cluster: "us-east", Address: "10.0.0.1:15443", Evidence: "20 % of packets lost"}}}
	lines = table(t, func(w io.Writer) {
		statusTable(w, explain.Status{Services: []explain.Service{s}, Gateways: []explain.Gateway{gateway}})
	})
	wantLine(t, lines, "shop/checkout 80 us-east Degraded "+evidence+"; 95 % of its traffic has moved")
	wantLine(t, lines, "the path to us-east at 10.0.0.1:15443 is degraded: 20 % of packets lost")
}

func TestExplainAndStatusShowWhatCallersGet(t *testing.T) {
	services := []explain.Service{{Service: "shop/checkout", Port: 80, Goes: "us-east", Candidates: []explain.Candidate{{Cluster: "us-east", In: true}, {Cluster: "us-west"}}}}
	explain.AddAnswers(services, routetable.Requests{{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}: {
		"us-east": {Count: 100, Failed: 40, Statuses: [4]uint32{60, 0, 0, 40}},
		"us-west": {Count: 100, Statuses: [4]uint32{2: 100}},
	}})
	wantLine(t, table(t, func(w io.Writer) { explainTable(w, services) }), "Callers got from us-west in the last 10 s: 4xx 100.0%; 0.0% of 100 failed")
	lines := table(t, func(w io.Writer) { statusTable(w, explain.Status{Services: services}) })
	wantLine(t, lines, "shop/checkout 80 2xx 30.0%, 4xx 50.0%, 5xx 20.0%; 20.0% of 200 failed")
	wantLine(t, lines, "shop/checkout 80 us-east unknown - - 40.0%")
}

func TestExplainAndStatusShowDeniedCalls(t *testing.T) {
	for _, triedLast := range []federation.ClusterName{"us-east", ""} {
		services := []explain.Service{{Service: "shop/db", Port: 5432, Goes: "us-east", Candidates: []explain.Candidate{{Cluster: "us-east", In: true}}}}
		explain.AddAnswers(services, routetable.Requests{{Service: federation.ServiceName{Namespace: "shop", Name: "db"}, Port: 5432}: {triedLast: {Count: 40, Denied: 30}}})
		const got = "0.0% of 40 failed; 75.0% denied by an AccessPolicy"
		wantLine(t, table(t, func(w io.Writer) { explainTable(w, services) }), "in the last 10 s: "+got)
		wantLine(t, table(t, func(w io.Writer) { statusTable(w, explain.Status{Services: services}) }), "shop/db 5432 "+got)
	}
}
