package egress

import (
	"net"
	"net/http"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// They are no targets, and nobody tries them.
func TestAClientThatAResidencyLeavesWithoutATargetIsCountedWithItsRule(t *testing.T) {
	const forbidden = "causeway_gateway_forbidden_total"
	far := []federation.ClusterName{"a", "b"}
	requests := httpRoute
	requests.Forbidden = far
	r := newRig(t, requests, nil)
	r.barred.Store(far[0])
	if status, _ := ask(t, browser(t, false), http.MethodGet, "http://"+r.address, ""); status != http.StatusServiceUnavailable {
		t.Errorf("status %d, want 503", status)
	}
	if a, b := r.count(t, forbidden, "egress", "a"), r.count(t, forbidden, "egress", "b"); a != 1 || b != 0 {
		t.Errorf("a request counts %v times for the cluster that is forbidden, and %v times for the one that is not any more", a, b)
	}

	r = newRig(t, table.Route{Forbidden: far}, nil)
	r.barred.Store(far[0])
	if c, err := net.Dial("tcp", r.address); err == nil { // else it was reset before Dial had ended
		defer func() { _ = c.Close() }()
	}
	eventually(t, "the connection to be counted", func() bool { return r.count(t, forbidden, "egress", "a") > 0 })
}
