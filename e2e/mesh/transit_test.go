package mesh_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
)

// TestTransit cuts links of eu-west while us-west relays. eu-west-2 is a second cluster in the EU. The parts run in order.
func TestTransit(t *testing.T) {
	besideOthers(t)
	cfg := testbed.DefaultConfig().PerRegion(2)
	spare := func(name wan.Site) bool { return name == "us-east-2" || name == "us-west-2" }
	cfg.Clusters = slices.DeleteFunc(cfg.Clusters, func(c testbed.ClusterConfig) bool { return spare(wan.Site(c.Name)) })
	maps.DeleteFunc(cfg.Matrix, func(d wan.Direction, _ time.Duration) bool { return spare(d.From) || spare(d.To) })
	s := newSceneIn(t, cfg, func(m *mesh.Mesh) { m.ReplicaCount = 1 })
	s.relays(t, "us-west")
	s.chapter(t, "PostgreSQL's writers go on through a cut link, unread", s.writesThroughRelay)
	s.chapter(t, "a service restricted to the EU never passes a relay in the US", s.keepsFromRelay)
}

// relays opts a cluster in, and waits until eu-west knows.
func (s *scene) relays(t *testing.T, cluster string) {
	t.Helper()
	s.kubectl(t, cluster, "patch", "meshfederation", mesh.Federation, "--type=merge", "-p", `{"spec":{"gateway":{"transit":true}}}`)
	eventually(t, time.Minute, func() string {
		if members, trouble := s.members(t, "eu-west"); !members[cluster].Transit {
			return cluster + " is no relay. " + trouble
		}
		return ""
	})
}

// page is what a process in a cluster serves at an address, or else the error.
func (s *scene) page(t *testing.T, cluster, address, path string) string {
	t.Helper()
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, at string) (net.Conn, error) {
		return s.world.Clusters[cluster].Site.Dial(ctx, network, at)
	}}}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+path, nil)
	noError(t, err)
	response, err := client.Do(request)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	return string(body) + story.Trouble(err)
}

func adminAddr(p *testbed.Pod) string {
	return netip.AddrPortFrom(p.Spec.Addr, p.Spec.Ports["admin"]).String()
}

func (s *scene) writesThroughRelay(t *testing.T) {
	primary := s.startPostgres(t, "us-east", nil)
	_, err := primary.db.ExecContext(t.Context(), "CREATE TABLE orders (id bigint PRIMARY KEY)")
	noError(t, err)
	noError(t, primary.cluster.Apply(t.Context(), "apiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\n"+
		"metadata: {name: orders-db, namespace: shop}\nspec: {targetRefs: [{name: orders-db}], active: {cluster: us-east}}"))
	s.kubectl(t, "us-east", "-n", "shop", "wait", "routingpolicy/orders-db", "--for=jsonpath={.status.active.phase}=Open", "--timeout=1m")
	writers := s.startWritersIn(t, "eu-west")
	writers.await(t, primary)

	var captured, readable atomic.Int64
	s.world.WAN.Capture(func(p wan.Packet) {
		if s.wire.Packet(p); p.From == "us-west" || p.To == "us-west" {
			if captured.Add(1); bytes.Contains(p.IP, []byte("INSERT INTO")) {
				readable.Add(1)
			}
		}
	})
	s.link(t, "eu-west<>us-east down")
	cut := time.Now()
	writers.await(t, primary)
	t.Logf("the first write after the cut took %s, of which the open session's silence timeout is 10s", writers.by(primary, cut.Add(time.Second))[0].at.Sub(cut))
	if report := s.wire.Report(); captured.Load() == 0 || readable.Load() > 0 || len(report.Findings) > 0 {
		t.Errorf("%d of %d packets at the relay hold SQL; not TLS: %q", readable.Load(), captured.Load(), report.Findings)
	}
	s.showsRelay(t)

	s.link(t, "eu-west<>us-east clear")
	before := writers.next.Load() - int64(len(writers.by(primary, time.Time{})))
	story.AwaitText(t, "Reachable", func() string {
		members, trouble := s.members(t, "eu-west")
		return members["us-east"].Verdict + trouble
	})
	writers.await(t, primary)
	if missing := writers.next.Load() - int64(len(writers.by(primary, time.Time{}))); missing > before+1 { // one may be under way
		t.Errorf("%d writes have failed since the link is back", missing-before)
	}
}

func (s *scene) showsRelay(t *testing.T) {
	s.in("eu-west").AwaitText(t, "explain --verbose shop/orders-db", "via us-west")
	s.in("eu-west").AwaitText(t, "status", "reached via us-west")
	s.in("eu-west").AwaitText(t, "check --service shop/orders-db", "goes to us-east via us-west")
	s.in("eu-west").AwaitText(t, "check", "go via us-west")
	console := mesh.ConsoleAddr(s.Operators["eu-west"][0])
	story.AwaitText(t, `"via":["us-west"]`, func() string { return s.page(t, "eu-west", console, "/api/overview") })
	story.AwaitText(t, "Relayed", func() string { return s.page(t, "eu-west", console, "/v1/explain?service=shop/orders-db") })
	if page := s.page(t, "eu-west", console, "/api/services/shop/orders-db"); !strings.Contains(page, "us-east") || strings.Contains(strings.ToLower(page), "unserved") {
		t.Errorf("the console does not show the service as served: %s", page)
	}
	story.AwaitText(t, `causeway_transit_bytes_total{from="eu-west",to="us-east"}`, func() string {
		return s.page(t, "us-west", adminAddr(s.Gateways["us-west"][0]), "/metrics")
	})
}

// keepsFromRelay exports the same pods twice, once for the EU alone.
func (s *scene) keepsFromRelay(t *testing.T) {
	noError(t, s.StartShop(t.Context(), "eu-west-2"))
	clients := map[string]*mesh.Client{}
	for name, annotations := range map[string]string{"catalog": "", "profiles": "federation.causeway.dev/allowed-jurisdictions: EU"} {
		noError(t, s.world.Clusters["eu-west-2"].Apply(t.Context(), fmt.Sprintf(`apiVersion: v1
kind: Service
metadata: {name: %[1]s, namespace: shop}
spec: {selector: {app: checkout}, ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: %[1]s, namespace: shop, annotations: {%[2]s}}
`, name, annotations)))
		clients[name] = mesh.NewClient(s.world.Clusters["eu-west"], "shop", name)
		go clients[name].Run(t.Context())
		noError(t, clients[name].AwaitServedBy(t.Context(), "eu-west-2", time.Minute))
	}

	s.link(t, "eu-west<>eu-west-2 down")
	noError(t, clients["catalog"].AwaitServedBy(t.Context(), "eu-west-2", time.Minute))
	for range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		served, err := clients["profiles"].Request(ctx)
		if cancel(); err == nil {
			t.Fatalf("%s has answered, which only the relay leads to", served)
		}
	}
	s.in("eu-west").AwaitText(t, "explain --verbose shop/catalog", "via us-west")
	s.in("eu-west").AwaitText(t, "explain shop/profiles", "PathDead")

	s.link(t, "eu-west<>eu-west-2 clear")
	noError(t, clients["profiles"].AwaitServedBy(t.Context(), "eu-west-2", time.Minute))
}
