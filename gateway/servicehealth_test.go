package gateway_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/admin"
)

func TestTheHealthPortAnswersFromTheTableAndServesNothingElse(t *testing.T) {
	n, l := start(t, identitytest.NewCA(t, domain), "us-east"), listen(t)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		done <- admin.Admin{Running: func() *gateway.Gateway { return n.gw }}.ServeServiceHealth(ctx, l)
	}()
	defer func() { cancel(); <-done }()
	n.publish(t, func(x *table.Table) {
		x.ServiceHealth = map[federation.ServiceName]table.ServiceHealth{port.Service: {Healthy: true, Reason: "Serving"}, database.Service: {Reason: "Drained"}}
	})
	for call, want := range map[string]string{
		"GET /services/shop/checkout": "200 OK Serving", "OPTIONS /services/shop/checkout": "200 OK", "HEAD /services/shop/db": "503",
		"GET /services/shop/db": "503 Service Unavailable Drained", "GET /services/shop/other": "404 Not Found no such health path",
		"GET /metrics": "404", "GET /config": "404",
	} {
		method, path, _ := strings.Cut(call, " ")
		request, _ := http.NewRequestWithContext(ctx, method, "http://"+l.Addr().String()+path, nil)
		response, err := new(http.Transport).RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if got := response.Status + " " + string(body); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %q, want %q", call, got, want)
		}
	}
}
