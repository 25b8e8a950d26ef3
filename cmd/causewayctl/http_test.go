package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

var (
	catalogPort = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "catalog"}, Port: 80}
	catalogHTTP = federation.HTTPPolicy{
		Timeout: 10 * time.Second, PerTryTimeout: 1500 * time.Microsecond,
		Retries: &federation.HTTPRetries{Attempts: 3, Codes: []int{429, 503}, Backoff: 50 * time.Millisecond},
	}
)

// throughJSON is an operator's answer as causewayctl receives it.
func throughJSON[T any](t *testing.T, sent T) (received T) {
	t.Helper()
	data, err := json.Marshal(sent)
	if err == nil {
		err = json.Unmarshal(data, &received)
	}
	if err != nil {
		t.Fatal(err)
	}
	return received
}

func TestExplainShowsHTTPAndWhereItHasNoEffect(t *testing.T) {
	const tuned = "HTTP timeout: 10s; per-try timeout: 1.5ms; retries: up to 3 on 429, 503 with backoff 50ms\n"
	for want, d := range map[string]routing.Decision{
		"": {AppProtocol: "mysql"},
		"HTTP timeout: none; per-try timeout: the gateway's; retries: up to 2 on 502, 503, 504\n": {AppProtocol: "http"},
		tuned: {AppProtocol: "GRPC", HTTP: catalogHTTP},
		tuned + "WARNING: spec.http has no effect: the port's appProtocol \"https\" is not HTTP without TLS\n": {AppProtocol: "https", HTTP: catalogHTTP},
		tuned + "WARNING: spec.http has no effect: it is a UDP port\n": {
			Port: federation.ServicePort{Protocol: federation.UDP}, AppProtocol: "http", HTTP: catalogHTTP,
		},
	} {
		var out strings.Builder
		explainTable(&out, throughJSON(t, explain.Explained([]routing.Decision{d})))
		if !strings.Contains(out.String(), "(no maxRecordAge)\n"+want+"\nCLUSTER") {
			t.Errorf("want %q in:\n%s", want, &out)
		}
	}
}

func TestExplainSaysWhichFailureOfAGRPCReadIsNotRetried(t *testing.T) {
	for read, want := range map[federation.HTTPRead]bool{{Service: "shop.Catalog"}: true, {Path: "/search"}: false} {
		d := routing.Decision{AppProtocol: "grpc", HTTP: federation.HTTPPolicy{Reads: federation.ReadsOf([]federation.HTTPRead{read})}}
		var out strings.Builder
		explainTable(&out, throughJSON(t, explain.Explained([]routing.Decision{d})))
		if strings.Contains(out.String(), "Not retried: a gRPC call whose server sends its headers first") != want {
			t.Errorf("for %s:\n%s", read, &out)
		}
	}
}

// planOfHTTP adds http to the policy of a service that two clusters export, us-east the earlier.
func planOfHTTP(t *testing.T, headless bool, appProtocols [2]string) explain.Plan {
	t.Helper()
	service := catalogPort.Service
	in := routing.Inputs{
		Self: "us-east", Members: map[federation.ClusterName]federation.Member{}, Exports: map[federation.ServiceName][]federation.Export{},
	}
	for i, name := range []federation.ClusterName{"us-east", "us-west"} {
		in.Members[name] = federation.Member{Name: name, Region: federation.Region(name)}
		in.Exports[service] = append(in.Exports[service], federation.Export{
			Cluster: name, Service: service, Order: uint64(i + 1), Headless: headless,
			Ports: []federation.ExportedPort{{Port: 80, Protocol: federation.TCP, AppProtocol: appProtocols[i]}},
		})
	}
	old := federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "catalog"}, Order: 1}
	old.Targets = []federation.ServiceName{service}
	next := old
	next.HTTP = catalogHTTP
	published := []*federation.Policy{&old}
	world := plan.World{Inputs: in, Published: published, InForce: func(federation.Member) []*federation.Policy { return published }}
	p, err := plan.Make(world, plan.Change{Apply: []federation.Policy{next}})
	if err != nil {
		t.Fatal(err)
	}
	return throughJSON(t, explain.PlanOf(p))
}

func TestPlanShowsAChangeOfOnlyHTTPAndWhereItHasNoEffect(t *testing.T) {
	const words = "; HTTP timeout 10s; HTTP per-try timeout 1.5ms; HTTP retries up to 3 on 429, 503 with backoff 50ms\n"
	for noEffect, p := range map[string]explain.Plan{
		"":                               planOfHTTP(t, false, [2]string{"HTTP", ""}),
		"the port has no appProtocol":    planOfHTTP(t, false, [2]string{"", "http"}),
		`the port's appProtocol "mysql"`: planOfHTTP(t, false, [2]string{"mysql", "mysql"}),
		"the service is headless":        planOfHTTP(t, true, [2]string{"http", "http"}),
	} {
		var out strings.Builder
		planText(&out, p)
		text := out.String()
		if !p.Changes || !strings.Contains(text, "~ update policy") || strings.Count(text, words) != 2 {
			t.Errorf("the change is not shown for both clusters:\n%s", text)
		}
		if strings.Count(text, "shop/catalog:80  WARNING: spec.http has no effect: "+noEffect) != min(1, len(noEffect)) {
			t.Errorf("want the warning %q once, or none if that is empty:\n%s", noEffect, text)
		}
	}
}
