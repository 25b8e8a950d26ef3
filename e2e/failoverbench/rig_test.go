//go:build bench

package failoverbench

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/echo"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// host is what TestMain got from Enter; tests only read it.
var host *testbed.Host

func TestMain(m *testing.M) {
	var err error
	if host, err = testbed.Enter(testbed.Outside{}); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

const (
	trustDomain = "mesh.example.org"
	fedName     = "bench"

	// Regions, each with a cluster of its name and another one.
	consumer, first, second = "eu-west", "us-east", "us-west"
	perRegion, replicas     = 2, 2
	services                = 20 // of TCP; one more promises HTTP

	gatewayPort, adminPort, feedPort = 15443, 8080, 15010
	podPort, egressPort              = 8080, 20000
	httpPort                         = egressPort + services
)

// service is one of those that every cluster of two regions exports, from the same pods.
func service(n int) federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: fmt.Sprintf("checkout-%d", n)}, Port: 80}
}

// rig is two clusters without control planes in each of three regions: two gateways each, fed by
// an operator's feed in this process with what the routing core computes, and pods in two regions.
type rig struct {
	world    *testbed.World
	regions  map[string]string // by cluster
	bin      string
	ca       *identitytest.CA
	gateways map[string][]*testbed.Process
	proxies  map[string][]*testbed.Process // haproxy in the gateways' seats
	outbound bool                          // the first region only dials out
	degraded federation.DegradedPolicy
	posts    posts
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newSites is a rig in which only the network runs. It ends with the returned context, and waits for the group.
func newSites(t *testing.T, cfg testbed.Config) (*rig, context.Context, *sync.WaitGroup) {
	t.Helper()
	bin, err := testbed.FindBin()
	must(t, err)
	cfg.Bin, cfg.Dir = bin, t.TempDir()
	world, err := testbed.New(cfg, testbed.Deps{Host: host})
	must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := world.Run(ctx); err != nil {
			t.Errorf("running the world: %v", err)
		}
	})
	t.Cleanup(func() { cancel(); wg.Wait() })
	r := &rig{world: world, regions: map[string]string{}, bin: bin, gateways: map[string][]*testbed.Process{}, proxies: map[string][]*testbed.Process{}}
	t.Cleanup(func() { r.tails(t) })
	for _, c := range cfg.Clusters {
		r.regions[c.Name] = c.Region
	}
	return r, ctx, &wg
}

func newRig(t *testing.T, outbound bool) *rig {
	t.Helper()
	return newRigWith(t, outbound, federation.DegradedPolicy{FailuresOnly: true})
}

func newRigWith(t *testing.T, outbound bool, degraded federation.DegradedPolicy) *rig {
	t.Helper()
	cfg := testbed.DefaultConfig().PerRegion(perRegion)
	r, ctx, wg := newSites(t, cfg)
	r.outbound, r.degraded, r.ca = outbound, degraded, identitytest.NewCA(t, trustDomain)
	r.ca.LeafLifetime = 24 * time.Hour
	for _, c := range cfg.Clusters {
		if c.Region != consumer {
			r.startPods(t, c.Name)
		}
		r.startFeed(t, ctx, wg, c.Name)
		for n := 1; n <= replicas; n++ {
			r.gateways[c.Name] = append(r.gateways[c.Name], r.startGateway(t, c.Name, n))
		}
	}
	return r
}

// tails quotes the processes' logs when a test has failed: their files go with it.
func (r *rig) tails(t *testing.T) {
	for _, all := range []map[string][]*testbed.Process{r.gateways, r.proxies} {
		for _, processes := range all {
			for _, p := range processes {
				if t.Failed() {
					t.Logf("the end of %s's log:\n%s", p.Name, p.Tail())
				}
			}
		}
	}
}

func at(a netip.Addr, port int) string { return netip.AddrPortFrom(a, uint16(port)).String() } //nolint:gosec // constants

// clusters are those of regions, sorted.
func (r *rig) clusters(regions ...string) (out []string) {
	for name, region := range r.regions {
		if slices.Contains(regions, region) {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// servedIn says whether an answer came from a region.
func (r *rig) servedIn(region, served string) bool {
	cluster, _, _ := strings.Cut(served, "/")
	return r.regions[cluster] == region
}

func (r *rig) site(cluster string) *testbed.Site { return r.world.Site(cluster) }

func instance(n int) string { return fmt.Sprintf("gateway-%d", n) }

// startPods serves the shop in this process, from two addresses of the cluster: pods are
// not what is struck.
func (r *rig) startPods(t *testing.T, cluster string) {
	t.Helper()
	for n := 1; n <= replicas; n++ {
		r.serve(t, cluster, n, podPort, r.posts.count(echo.Handler(fmt.Sprintf("%s/checkout-%d", cluster, n))))
	}
}

// serve answers on a port of a cluster's n-th pod until the test ends.
func (r *rig) serve(t *testing.T, cluster string, n, port int, handler http.Handler) {
	t.Helper()
	l, err := r.site(cluster).Listen("tcp", at(r.site(cluster).PodAddr(n), port))
	must(t, err)
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
}

func id(cluster string, role identity.Role) identity.ID {
	return identity.ID{TrustDomain: trustDomain, Federation: fedName, Cluster: federation.ClusterName(cluster), Role: role}
}

// startFeed is the cluster's operator as its gateways see it. Its table stands still.
func (r *rig) startFeed(t *testing.T, ctx context.Context, wg *sync.WaitGroup, cluster string) {
	t.Helper()
	l, err := r.site(cluster).Listen("tcp", at(r.site(cluster).OperatorAddr(1), feedPort))
	must(t, err)
	feed := routefeed.NewServer(routefeed.ServerDeps{
		TLS: r.ca.Source(id(cluster, identity.RoleOperator)).ServerConfig(identity.Exactly(id(cluster, identity.RoleGateway))),
		Log: slog.New(slog.DiscardHandler), OnReport: func(table.GatewayReport) {}, OnGone: func(string) {},
	})
	feed.Publish(r.table(cluster))
	wg.Go(func() { _ = feed.Serve(ctx, l) })
}

// table is what the routing core makes of a federation in which all is well.
func (r *rig) table(self string) table.Table {
	in := routing.Inputs{
		Self: federation.ClusterName(self), Federation: fedName, Members: map[federation.ClusterName]federation.Member{},
		Exports: map[federation.ServiceName][]federation.Export{}, Verdicts: map[federation.ClusterName]federation.Verdict{},
		Health: map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{},
		Egress: map[federation.ServicePort]routing.EgressPort{}, Served: map[federation.ServicePort]table.Served{},
	}
	for n := range services {
		in.Egress[service(n)] = routing.EgressPort{Port: uint16(egressPort + n)} //nolint:gosec // constants
	}
	in.Egress[service(services)] = routing.EgressPort{Port: httpPort, AppProtocol: "http"}
	matrix := testbed.DefaultConfig().PerRegion(perRegion).Matrix
	for name, c := range r.world.Clusters {
		m := federation.Member{Name: federation.ClusterName(name), Region: federation.Region(c.Config.Region), TrustDomain: trustDomain}
		for n := 1; n <= replicas; n++ {
			m.Gateways = append(m.Gateways, federation.GatewayAddress{Instance: instance(n), Address: r.advertised(name, n)})
		}
		in.Members[m.Name] = m
		if name != self {
			in.Verdicts[m.Name] = federation.Verdict{Kind: federation.Reachable, RTT: matrix.RoundTrip(r.site(self).Name, c.Site.Name)}
		}
		if c.Config.Region == consumer {
			continue
		}
		health := federation.Health{Ready: replicas, Total: replicas}
		in.Health[m.Name] = map[federation.ServicePort]federation.HeldRecord{}
		for n := range services + 1 {
			port := service(n)
			in.Exports[port.Service] = append(in.Exports[port.Service], federation.Export{
				Cluster: m.Name, Service: port.Service, Ports: []federation.ExportedPort{{Port: port.Port, Protocol: federation.TCP}},
			})
			in.Health[m.Name][port] = federation.HeldRecord{HealthRecord: health.Record(m.Name, port, federation.Version{Epoch: 1, Sequence: 1})}
			if name != self {
				continue
			}
			served := table.Served{Port: port, HTTP: n == services}
			for pod := 1; pod <= replicas; pod++ {
				served.Endpoints = append(served.Endpoints, at(c.Site.PodAddr(pod), podPort))
			}
			in.Served[port] = served
		}
	}
	result, _ := routing.Compute(in, routing.State{}, 0)
	for port, route := range result.Table.Routes {
		route.Degraded = r.degraded
		result.Table.Routes[port] = route
	}
	result.Table.Version = table.Version{Epoch: 1, Feeder: "operator-1", Sequence: 1}
	return result.Table
}

// advertised is the address that peers know of a gateway.
func (r *rig) advertised(cluster string, n int) string {
	if r.outbound && r.regions[cluster] == first {
		return fmt.Sprintf("%s.%s.invalid:%d", instance(n), cluster, gatewayPort)
	}
	return at(r.site(cluster).GatewayAddr(n), gatewayPort)
}

// startGateway starts the shipped binary at its shipped defaults.
func (r *rig) startGateway(t *testing.T, cluster string, n int) *testbed.Process {
	t.Helper()
	dir := filepath.Join(r.world.Dir, cluster, instance(n))
	must(t, os.MkdirAll(dir, 0o700))
	cert, key := r.ca.Issue(id(cluster, identity.RoleGateway))
	for name, data := range map[string][]byte{"tls.crt": cert, "tls.key": key, "ca.crt": r.ca.Bundle()} {
		must(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	site := r.site(cluster)
	addr := site.GatewayAddr(n)
	p, err := r.world.StartProcess(site, testbed.Command{
		Name: cluster + "-" + instance(n), Path: filepath.Join(r.bin, "causeway-gateway"),
		Args: []string{
			"--instance", instance(n), "--cluster", cluster, "--federation", fedName, "--identity-dir", dir,
			"--listen", at(addr, gatewayPort), "--advertise", r.advertised(cluster, n), "--local-address", addr.String(),
			"--admin-address", at(addr, adminPort), "--operators", at(site.OperatorAddr(1), feedPort),
		},
	})
	must(t, err)
	return p
}

// client dials the consumer's addresses in turn, the next one on refusal, as kube-proxy does, and
// the services in turn, from port on.
type client struct {
	site  *testbed.Site
	port  int
	count int  // addresses, from GatewayAddr(1)
	one   bool // it calls only the service of port
	mu    sync.Mutex
	next  int
}

func (c *client) dial(ctx context.Context) (conn net.Conn, err error) {
	c.mu.Lock()
	c.next++
	turn := c.next
	c.mu.Unlock()
	port := c.port
	if !c.one {
		port += turn / c.count % services
	}
	for i := range c.count {
		if conn, err = c.site.DialFrom(ctx, "tcp", c.site.ClientAddr(1), at(c.site.GatewayAddr(1+(turn+i)%c.count), port)); err == nil {
			return conn, nil
		}
	}
	return nil, err
}
