package egress

import (
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

func TestAFailedReadStaysWithTheWritesUnlessAPolicySetsRetries(t *testing.T) {
	unavailable := func(w http.ResponseWriter, _ *far) { w.WriteHeader(http.StatusServiceUnavailable) }
	for name, c := range map[string]struct {
		before  string // the method of the call before the read
		retries *federation.HTTPRetries
		fails   func(http.ResponseWriter, *far)
		want    int
	}{
		"503":                        {http.MethodPost, nil, unavailable, http.StatusServiceUnavailable},
		"a broken connection":        {http.MethodPost, nil, func(http.ResponseWriter, *far) { panic(http.ErrAbortHandler) }, http.StatusBadGateway},
		"a port without writes":      {http.MethodGet, nil, unavailable, http.StatusOK},
		"a policy with retries":      {http.MethodPost, new(federation.DefaultHTTPRetries()), unavailable, http.StatusOK},
		"writes would fail over too": {http.MethodPost, nil, func(_ http.ResponseWriter, a *far) { a.set(tunnel.NoEndpoint); panic(http.ErrAbortHandler) }, http.StatusOK},
	} {
		t.Run(name, func(t *testing.T) {
			a := &far{name: "a"}
			a.endpoint = says(t, "a", func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Connection", "close") // a request that breaks a pooled connection is sent again on a new one
				if r.URL.Path == "/fails" {
					c.fails(w, a)
				}
			})
			route := httpRoute
			route.HTTP.Retries = c.retries
			r, client := newRig(t, route, nil, a, &far{name: "b", endpoint: says(t, "b", nil)}), browser(t, false)
			defer client.CloseIdleConnections()
			ask(t, client, c.before, "http://"+r.address, "")
			if status, body := ask(t, client, http.MethodGet, "http://"+r.address+"/fails", ""); status != c.want {
				t.Errorf("got %d %q, want %d", status, body, c.want)
			}
		})
	}
}

func TestAFailedReadStaysWithTheWritesIfOnlyOneGatewayRefusesItsRetry(t *testing.T) {
	a := &far{name: "a"}
	var failures atomic.Int32
	a.endpoint = says(t, "a", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/fails" {
			return
		}
		if failures.Add(1) == 1 {
			a.mu.Lock()
			a.first = []tunnel.Reason{tunnel.Full}
			a.mu.Unlock()
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	r, client := newRig(t, httpRoute, nil, a, &far{name: "b", endpoint: says(t, "b", nil)}), browser(t, false)
	defer client.CloseIdleConnections()
	r.another(t, a)
	ask(t, client, http.MethodPost, "http://"+r.address, "")
	if status, body := ask(t, client, http.MethodGet, "http://"+r.address+"/fails", ""); status != http.StatusServiceUnavailable || failures.Load() != 3 {
		t.Errorf("got %d %q after %d attempts in a, want 503 after 3", status, body, failures.Load())
	}
}
