package egress

import (
	"net/http"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// An idempotent request follows OPEN at once, so that its answer takes
// one round trip. The peer here accepts only when it has the request.
func TestIdempotentRequestsGoAheadOfTheAnswerToOpen(t *testing.T) {
	t.Parallel()
	p := &scripted{name: "c0", deed: breaks, after: len("GET /x HTTP/1.1\r\n") + 4} // behind the header of its record
	address, end := egressOf(t, scene{peers: []*scripted{p}, http: true})
	defer end()
	ask(t, browser(t, false), http.MethodGet, "http://"+address+"/x", "")
	if !strings.Contains(string(p.got()), "GET /x HTTP/1.1\r\n") {
		t.Errorf("the peer got %q before it had accepted", p.got())
	}
}

// Decision 9: what may have an effect waits until an endpoint has accepted.
func TestOtherRequestsWaitForTheAnswerToOpen(t *testing.T) {
	t.Parallel()
	p := &scripted{name: "c0", deed: breaks}
	address, end := egressOf(t, scene{peers: []*scripted{p}, http: true})
	defer end()
	ask(t, browser(t, false), http.MethodPost, "http://"+address+"/x", "hello")
	if p.early {
		t.Error("OPEN said that the request may come at once")
	}
}

func TestARequestThatWentAheadOfARefusalIsSentElsewhere(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		a, b := &far{name: "a"}, &far{name: "b", endpoint: says(t, "b", nil)}
		a.set(tunnel.NoEndpoint)
		r := newRig(t, httpRoute, nil, a, b)
		for range 20 {
			if status, got := ask(t, c, http.MethodGet, "http://"+r.address, ""); status != 200 || got != "b" {
				t.Fatalf("%d %q, want b's answer", status, got)
			}
		}
		if n := a.opened(); n > 10 {
			t.Errorf("a was asked %d times, and has never had an endpoint", n)
		}
		links := map[bool]float64{true: 1}[b.dedicated]
		eventually(t, "count of the links alone", func() bool { return r.count(t, "causeway_gateway_target_in_flight", "connections") == links })
	})
}
