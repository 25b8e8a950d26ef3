package adminapi

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/version"
)

// serve returns a client of handler, which lies below a path as it does behind a proxy.
func serve(t *testing.T, handler http.Handler) *Client {
	t.Helper()
	const prefix = "/pods/http:op-1:8080/proxy"
	server := httptest.NewServer(http.StripPrefix(prefix, handler))
	t.Cleanup(server.Close)
	return NewClient("operator op-1", url.URL{Scheme: "http", Host: server.Listener.Addr().String(), Path: prefix}, server.Client().Transport)
}

func TestClientAndServerAgree(t *testing.T) {
	f := newFixture()
	c := serve(t, f.mux)
	if got, err := c.Version(t.Context()); err != nil || got.Version != version.String() {
		t.Errorf("version: %+v, %v", got, err)
	}
	if got, err := c.Status(t.Context()); err != nil || got.Replica != "op-1" || got.Federation != "prod" || got.Cluster != "us-east" {
		t.Errorf("status: %+v, %v", got, err)
	}
	if got, err := c.Simulate(t.Context(), explain.SimulateRequest{EachRegion: true}); err != nil || len(got) != 2 {
		t.Errorf("simulate: %+v, %v", got, err)
	}
	request := explain.PlanRequest{Policies: []json.RawMessage{[]byte(`"valid"`)}, Delete: []string{"shop/old"}, Drain: []explain.PlanDrain{{Region: "us-west"}}}
	if _, err := c.Plan(t.Context(), request); err != nil {
		t.Fatal(err)
	}
	got, deleted := f.engine.planned, federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "old"}
	if len(got.Apply) != 1 || len(got.Drain) != 1 || len(got.Delete) != 1 || got.Delete[0] != deleted {
		t.Errorf("planned %+v", got)
	}
}

func TestExplainSelectsByServiceOrPort(t *testing.T) {
	f := newFixture()
	for _, text := range []string{"shop/checkout:80", "shop/checkout:53/UDP", "shop/cart:80"} {
		port, err := federation.ParseServicePort(text)
		if err != nil {
			t.Fatal(err)
		}
		f.engine.decisions = append(f.engine.decisions, routing.Decision{Port: port})
	}
	c := serve(t, f.mux)
	for service, want := range map[string]int{"": 3, "shop/checkout": 2, "shop/checkout:80": 1, "shop/checkout:53/UDP": 1, "shop/checkout:53": 0, "shop/other": 0} {
		if got, err := c.Explain(t.Context(), service); err != nil || len(got) != want {
			t.Errorf("%q: %d ports, %v, want %d", service, len(got), err, want)
		}
	}
}

func TestClientReportsTheServersError(t *testing.T) {
	for _, c := range []struct {
		code       int
		body, want string
	}{
		{http.StatusServiceUnavailable, "not the leader", "querying operator op-1: not the leader"},
		{http.StatusNotFound, "404 page not found", "older version"},
		{http.StatusBadGateway, "", "HTTP status 502"},
		{http.StatusBadGateway, strings.Repeat("x", 2*maxErrorBytes), "xxx"},
	} {
		client := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.body, c.code) }))
		_, err := client.Status(t.Context())
		var status *StatusError
		if !errors.As(err, &status) || status.Code != c.code || len(status.Message) > maxErrorBytes || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%d: %.100v, want %q", c.code, err, c.want)
		}
	}
}
