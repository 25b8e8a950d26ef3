package gateway_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
)

// silentSoleExporter returns an import whose only link has paused, once its path is down.
func silentSoleExporter(t *testing.T, appProtocol string, timeout time.Duration) (s *httpImport, pods *webPods, resume func()) {
	t.Helper()
	ca := identitytest.NewCA(t, domain)
	s = &httpImport{exporter: start(t, ca, "us-east"), consumer: startWith(t, ca, "eu-west", func(c *gateway.Config) { c.AttemptMin, c.SilenceTimeout = time.Second, timeout })}
	var between pausable
	link(t, s.consumer, s.exporter, between.before(t, s.exporter.address))
	pods = startWebPods(t, "east", 1)
	s.exporter.publish(t, func(x *table.Table) {
		x.Served[port] = table.Served{Port: port, Endpoints: pods.addresses, HTTP: appProtocol == "http"}
	})
	s.consumer.up(t, 1)
	s.open(t, table.Route{Port: port, AppProtocol: appProtocol, Tiers: []table.Tier{{Region: "us-east", Targets: []table.Target{{Cluster: "us-east", Weight: 1, Share: 1000}}}}})
	s.once(t, http1, http.MethodPost, "/").wantStatus(t, http.StatusOK)
	between.Lock()
	resume = sync.OnceFunc(between.Unlock)
	t.Cleanup(resume)
	s.consumer.up(t, 0)
	return s, pods, resume
}

func TestCallsWaitForASoleExportersSlowLinkUnlessTheirClientLeaves(t *testing.T) {
	t.Parallel()
	inParallel(t, []string{"http", "tcp"}, func(t *testing.T, appProtocol string) {
		s, pods, resume := silentSoleExporter(t, appProtocol, time.Minute)
		leaving, err := new(net.Dialer).DialContext(t.Context(), "tcp", s.address)
		if err != nil {
			t.Fatal(err)
		}
		defer leaving.Close()
		if _, err := io.WriteString(leaving, "POST / HTTP/1.1\r\nHost: shop\r\nContent-Length: 0\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		var f flood
		var patient sync.WaitGroup
		patient.Go(func() { f.post(t.Context(), &http.Transport{DisableKeepAlives: true}, s.address) })
		await(t, "a dial to time out for both calls", func() bool { return s.consumer.count(t, "causeway_egress_attempts_total", "failed") >= 2 })
		_ = leaving.Close()
		resume()
		if patient.Wait(); f.served.Load() != 1 {
			t.Fatalf("the call that waited has got %+v", f.refusal.Load())
		}
		s.consumer.up(t, 1)
		await(t, "no call to be under way", func() bool { return s.consumer.gw.Paths()[0].Load() == 0 })
		if got := pods.received(); got != 2 {
			t.Errorf("the pod has seen %d calls, want the one before the pause and the one that waited", got)
		}
	})
}

func TestTheWaitForASilentLinkEndsWithItsTimeout(t *testing.T) {
	t.Parallel()
	s, _, _ := silentSoleExporter(t, "http", 3*time.Second)
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second) // a search may last for 20 s
	defer cancel()
	var f flood
	if f.post(ctx, &http.Transport{DisableKeepAlives: true}, s.address); f.refused.Load() != 1 {
		t.Fatal("the call was not refused")
	}
	f.refusal.Load().wantOwnError(t)
	await(t, "the tunnels to be closed", func() bool { return s.consumer.gw.Paths()[0].Tunnels == 0 })
}
