package gateway_test

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestUnavailableInGRPCWebIsAFailureAndItsRetriesHaveABudget(t *testing.T) {
	t.Parallel()
	var tries atomic.Int64
	pod := func() string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			tries.Add(1)
			w.Header().Set("Content-Type", "application/grpc-web+proto")
			w.Header().Set("Grpc-Status", "14")
		}))
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	s := throughPair.importsWithoutStalls(t, httpExport{pods: []string{pod(), pod()}, appProtocol: "grpc", policy: declaredReads, degraded: byDefault})
	const calls = 300
	c := s.client(t, http1)
	for range calls {
		reply := c.ask(t, http.MethodPost, "/grpc.testing.TestService/UnaryCall", http.Header{"Content-Type": {"application/grpc-web+proto"}})
		if reply.header.Get("Grpc-Status") != "14" {
			t.Fatalf("status %d with %v", reply.status, reply.header)
		}
	}
	if n := tries.Load(); n == calls || n > calls*3/2 {
		t.Errorf("%d calls have had %d tries, want a few retries", calls, n)
	}
	(&routedImport{httpImport: s}).awaitSum(t, calls, "causeway_gateway_requests_total", "Unavailable", "failure")
	await(t, "the report of a failing cluster", func() bool {
		all := s.consumer.gw.Report().Degraded
		return len(all) == 1 && all[0].Symptom == federation.SymptomFailed
	})
}
