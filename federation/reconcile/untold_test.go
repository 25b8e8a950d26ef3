package reconcile

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestBeyondTheLimitTheNewestExportsPortsAreUntold(t *testing.T) {
	r, st := ready(), stored()
	newer := federation.Export{Cluster: "us-east", Service: federation.ServiceName{Namespace: "a-tenant", Name: "many"}, Order: 9}
	for p := range uint16(federation.MaxExportedPorts) {
		newer.Ports = append(newer.Ports, federation.ExportedPort{Port: p + 1, Protocol: federation.TCP})
	}
	st.Exports[newer.Service] = []federation.Export{newer}
	r.store(st)
	r.in.Local.TCP[newer.Service] = nil
	untold := r.step().View.Untold
	if _, told := r.announced.Health[port]; !told || len(r.announced.Health) != federation.MaxExportedPorts || len(untold) != 1 || untold[0].Service != newer.Service {
		t.Errorf("%d ports are announced, and not %v", len(r.announced.Health), untold)
	}
}
