package egress

import (
	"net/http"
	"sync"
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

func TestARuleMovesAConnectionThatAwaitsItsAcceptance(t *testing.T) {
	slow, next := &far{name: "a", refuses: tunnel.Refused, awaitsBody: 1 << 20}, &far{name: "b", endpoint: says(t, "b", nil)}
	r := newRig(t, table.Route{EarlyData: true}, nil, slow, next)
	var client sync.WaitGroup
	defer client.Wait()
	client.Go(func() {
		if status, _ := ask(t, browser(t, false), http.MethodGet, "http://"+r.address, ""); status != http.StatusOK {
			t.Errorf("status %d, want the next cluster's answer", status)
		}
	})
	eventually(t, "the OPEN", func() bool { return slow.opened() > 0 })
	r.barred.Store(slow.name)
	r.egress.deps.Calls.Sweep()
	eventually(t, "the end of the stream that sends early data", func() bool { return r.count(t, "causeway_gateway_forbidden_total", "egress", "a") > 0 })
}
