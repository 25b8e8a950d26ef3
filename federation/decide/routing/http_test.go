package routing_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func onlyHTTP(http federation.HTTPPolicy) []*federation.Policy {
	version := asks()
	version.HTTP = http
	return []*federation.Policy{{ID: federation.PolicyID{Origin: "us-west", Namespace: "shop", Name: "http"}, Order: 1, PolicyVersion: version}}
}

func TestAPolicyWithOnlyHTTPLeavesTheDefaultRouting(t *testing.T) {
	in := udpWorld()
	in.Egress[port] = routing.EgressPort{Port: 20000, AppProtocol: "GRPC"}
	before, _ := routing.Compute(in, routing.State{}, 0)
	in.Policies = onlyHTTP(federation.HTTPPolicy{Timeout: time.Second})
	after, _ := routing.Compute(in, routing.State{}, 0)
	for p, timeout := range map[federation.ServicePort]time.Duration{port: time.Second, udpPort: 0} {
		want := before.Table.Routes[p]
		want.Rule, want.HTTP.Timeout = "us-west:shop/http", timeout
		if got := after.Table.Routes[p]; !got.Equal(want) {
			t.Errorf("%s: got %+v, want %+v", p, got, want)
		}
	}
}

func TestAChangeOfOnlyHTTPOrAppProtocolMakesAnotherTable(t *testing.T) {
	retrying := func(code int) federation.HTTPPolicy {
		return federation.HTTPPolicy{Retries: &federation.HTTPRetries{Attempts: 1, Codes: []int{code}}}
	}
	var (
		router routing.Router
		last   table.Table
	)
	in := world()
	for i, step := range []struct {
		appProtocol  string
		policy, want federation.HTTPPolicy
		same         bool
	}{
		{appProtocol: "http"},
		{appProtocol: "http", policy: retrying(503), want: retrying(503)},
		{appProtocol: "http", policy: retrying(503), want: retrying(503), same: true},
		{appProtocol: "http", policy: retrying(429), want: retrying(429)},
		{appProtocol: "https", policy: retrying(429)},
		{appProtocol: "https", policy: retrying(503), same: true},
		{appProtocol: "HTTP", policy: retrying(503), want: retrying(503)},
		{appProtocol: "HTTP"},
	} {
		in.Policies = onlyHTTP(step.policy)
		in.Egress = map[federation.ServicePort]routing.EgressPort{port: {Port: 20000, AppProtocol: step.appProtocol}}
		router.Update(in, routing.News{}, time.Duration(i)*time.Second)
		table := router.Table()
		if d := cmp.Diff(step.want, table.Routes[port].HTTP); d != "" || table.Same(&last) != step.same {
			t.Errorf("step %d: same table is %t\n%s", i, table.Same(&last), d)
		}
		last = table
	}
}
