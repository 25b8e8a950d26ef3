package gateway_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/admin"
	"github.com/causeway-mesh/causeway/gateway/process/panics"
)

func TestAServiceThatLeaksConnectionsLeavesOthersAShare(t *testing.T) {
	t.Parallel()
	silent := rawPod(t, named("east"))
	s := &routedImport{httpImport: throughPair.imports(t, httpExport{pods: []string{silent}, appProtocol: "tcp", configure: func(c *gateway.Config) { c.MaxPeerStreams = 100 }})}
	other := s.backend(t, "other")
	address := fmt.Sprint("127.0.0.1:", s.consumer.table.Routes[other.port].EgressPort)
	await(t, "the other port", func() bool {
		return slices.ContainsFunc(s.consumer.gw.Sockets(), func(l *net.TCPListener) bool { return l.Addr().String() == address })
	})
	var leaked []net.Conn
	for range 110 {
		c, err := net.Dial("tcp", s.address)
		if err != nil { // the reset may come before Dial has returned
			break
		}
		t.Cleanup(func() { _ = c.Close() })
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		if _, err := talk(c); err != nil {
			break
		}
		leaked = append(leaked, c)
	}
	if len(leaked) != 90 {
		t.Errorf("alone, the service has got %d of 100 streams", len(leaked))
	}
	for range 20 {
		(&httpImport{address: address}).once(t, http1, http.MethodPost, "/").wantPod(t, other)
	}
	exporter := routedImport{httpImport: &httpImport{consumer: s.exporter}}
	if exporter.sum(t, "causeway_gateway_over_share_total", "shop/checkout") == 0 {
		t.Error("no metric names the service")
	}
	_ = leaked[0].Close()
	await(t, "the share to come back", func() bool { _, err := ask(s.address); return err == nil })
}

// Failpoints are the process's, so this test is not parallel.
func TestAPanicCostsOneCall(t *testing.T) {
	const panicsMetric = "causeway_gateway_panics_total"
	s := throughPair.routed(t)
	s.setRules(t, prefixRule("", s.parent.only()))
	bystanders := []*httpClient{s.client(t, http1), s.client(t, h2c)}
	serves := func(t *testing.T) {
		for _, c := range bystanders {
			c.get(t, "/").wantPod(t, s.parent)
		}
	}
	serves(t)
	for _, c := range []struct {
		site    panics.Site
		version httpVersion
		status  int // 0 is no response
	}{{panics.HTTP1, http1, 0}, {panics.HTTP2, h2c, 0}, {panics.Route, h2c, 500}, {panics.Access, http1, 403}} {
		t.Run(c.site.String(), func(t *testing.T) {
			before, seen, status := s.sum(t, panicsMetric, c.site.String()), len(s.parent.seen()), 0
			panics.Inject(c.site)
			victim := s.client(t, c.version)
			if response, err := victim.Get(victim.url); err == nil {
				status = response.StatusCode
				_ = response.Body.Close()
			}
			if status != c.status {
				t.Errorf("status %d, want %d", status, c.status)
			}
			s.parent.wantRequests(t, seen)
			s.awaitSum(t, before+1, panicsMetric, c.site.String())
			serves(t)
		})
	}
	for _, site := range []panics.Site{panics.Tunnel, panics.Handshake} {
		t.Run(site.String(), func(t *testing.T) {
			before := s.sum(t, panicsMetric, site.String())
			if panics.Inject(site); site == panics.Tunnel {
				s.once(t, http1, http.MethodGet, "/") // it may be retried on another tunnel
			} else {
				_, _ = ask(s.exporter.address)
			}
			s.awaitSum(t, before+1, panicsMetric, site.String())
			serves(t)
		})
	}
}

func TestAStuckGatewayFailsItsLivenessProbe(t *testing.T) {
	t.Parallel()
	var listening sync.Mutex
	n := startNodeWith(t, identitytest.NewCA(t, domain), "eu-west", gateway.HurryWatchdog, gateway.Deps{Listen: func(netip.AddrPort) (*net.TCPListener, error) {
		listening.Lock()
		defer listening.Unlock()
		return nil, errors.New("taken") // so the egress's loop keeps trying
	}})
	probe := admin.Admin{Running: func() *gateway.Gateway { return n.gw }, Metrics: n.metrics}.Handler()
	awaitProbe := func(status int, text string) {
		await(t, "/healthz to say "+text, func() bool {
			w := httptest.NewRecorder()
			probe.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/healthz", nil))
			return w.Code == status && strings.Contains(w.Body.String(), text)
		})
	}
	awaitProbe(http.StatusOK, "ok")
	n.publish(t, func(x *table.Table) {
		x.Routes[port] = table.Route{Port: port, EgressPort: 20000, Tiers: tiersOf(n.cluster)}
	})
	for part, lock := range map[string]sync.Locker{"the route table": n.gw.TableLock(), "the egress": &listening} {
		func() {
			lock.Lock()
			defer lock.Unlock()
			awaitProbe(http.StatusServiceUnavailable, part)
		}()
		awaitProbe(http.StatusOK, "ok")
	}
}
