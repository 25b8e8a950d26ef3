//go:build bench

package failoverbench

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/e2e/wan/link"
)

const (
	// secondNode is the site of the caller's second gateway and second haproxy, which can so lose their way out alone.
	secondNode = consumer + "-node-2"

	setUpLimit = 8 * time.Minute
	// firstPodPort is followed by one for each deployment. haproxy takes its sibling's calls siblingOffset above that.
	firstPodPort, siblingOffset = 9000, 1000

	healthCheckAnnotations = "federation.causeway.dev/health-check: HTTP, federation.causeway.dev/health-check-path: " + healthPath
)

// callerSites have the caller's proxies, in the order of their numbers.
var callerSites = []string{consumer, secondNode}

// brownoutRig is three whole clusters, with two operators and two gateways each, at their shipped defaults.
type brownoutRig struct {
	*rig
	mesh *mesh.Mesh
}

func newBrownoutRig(t *testing.T) *brownoutRig {
	t.Helper()
	cfg := testbed.DefaultConfig()
	cfg.Sites = map[wan.Site]netip.Prefix{secondNode: netip.MustParsePrefix("10.31.0.0/16")}
	cfg.Matrix = cfg.Matrix.Named(map[wan.Site]wan.Site{
		first: first, second: second, consumer: consumer, secondNode: consumer, testbed.StoreSite: testbed.StoreSite,
	})
	sites, life, _ := newSites(t, cfg)
	ctx, cancel := context.WithTimeout(life, setUpLimit)
	defer cancel()
	must(t, sites.world.Start(ctx))
	m, err := mesh.New(sites.world, sites.bin)
	must(t, err)
	m.GatewaySites = map[string]*testbed.Site{consumer + "-" + instance(2): sites.site(secondNode)}
	must(t, m.Install(life, ctx))
	for name, c := range sites.world.Clusters {
		for _, p := range slices.Concat(m.Gateways[name], m.Operators[name]) {
			sites.gateways[name] = append(sites.gateways[name], p.Process)
		}
		must(t, c.Apply(ctx, "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}"))
		for n := 1; n <= replicas; n++ {
			// The Pod of all services at one address. It is Ready whatever they do; their servers run in this process.
			p, err := c.StartPodProcess(ctx, testbed.PodSpec{
				Namespace: "shop", Name: fmt.Sprint("pod-", n), Labels: map[string]string{"app": "shop"}, Addr: c.Site.PodAddr(n),
				Ready: func(context.Context) error { return nil },
			}, testbed.Command{Path: "sleep", Args: []string{"infinity"}})
			must(t, err)
			must(t, p.AwaitReady(ctx))
		}
	}
	return &brownoutRig{rig: sites, mesh: m}
}

// export applies the Services, exports and policies of deployments, and gives each the way to its import.
func (r *brownoutRig) export(t *testing.T, deployments []*deployment) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), setUpLimit)
	defer cancel()
	manifests := map[string]string{}
	for _, d := range deployments {
		for _, cluster := range d.clusters() {
			manifests[cluster] += d.exportManifest()
		}
		if d.policy != "" {
			manifests[consumer] += fmt.Sprintf("---\napiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\n"+
				"metadata: {name: %[1]s, namespace: shop}\nspec: {targetRefs: [{name: %[1]s}], %s}\n", d.name, d.policy)
		}
	}
	for cluster, text := range manifests {
		must(t, r.world.Clusters[cluster].Apply(ctx, text))
	}
	for cluster, text := range manifests {
		for kind, condition := range map[string]string{"ServiceExport": "Ready", "RoutingPolicy": "Accepted"} {
			if strings.Contains(text, "kind: "+kind) {
				must(t, r.mesh.Await(ctx, r.world.Clusters[cluster], kind, condition, "--namespace", "shop", "--all"))
			}
		}
	}
	for _, d := range deployments {
		usual, other := mesh.NewClient(r.world.Clusters[consumer], "shop", d.name), mesh.NewClient(r.world.Clusters[consumer], "shop", d.name)
		other.Source = r.site(consumer).ClientAddr(2)
		go usual.Run(t.Context())
		go other.Run(t.Context())
		d.dial = func(ctx context.Context, fromOther bool) (net.Conn, error) {
			if fromOther {
				return other.Dial(ctx)
			}
			return usual.Dial(ctx)
		}
	}
}

func (d *deployment) exportManifest() string {
	protocol, annotations := ", appProtocol: http", ""
	if d.tcp {
		protocol = ""
	}
	if d.checked {
		annotations = healthCheckAnnotations
	}
	return fmt.Sprintf(`---
apiVersion: v1
kind: Service
metadata: {name: %[1]s, namespace: shop}
spec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: %[2]d%[3]s}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: %[1]s, namespace: shop, annotations: {%[4]s}}
`, d.name, d.port, protocol, annotations)
}

// checkingDefaults are haproxy at its best against a brownout, with one configuration for all workloads. It cannot have
// a short "timeout server", which would end long polls. It repeats no POST that a pod may have seen.
const checkingDefaults = haproxyHead + `  timeout connect 1s
  timeout check 800ms
  option allbackups
  default-server check inter 1s fall 2 rise 10 error-limit 3 on-error mark-down
`

// startCheckingProxies puts a haproxy beside each of the caller's gateways, and gives each deployment the way to them. They
// reach the pods directly, which saves them a hop and TLS. One that has no pod left passes its calls to the other.
func (r *brownoutRig) startCheckingProxies(t *testing.T, deployments []*deployment) {
	t.Helper()
	address := func(n, port int) string { return at(r.site(callerSites[n%replicas]).GatewayAddr(1+n%replicas), port) }
	for n, site := range callerSites {
		var b strings.Builder
		b.WriteString(checkingDefaults)
		for _, d := range deployments {
			mode, observe, retries := "http", "layer7", "  http-reuse always\n  retry-on all-retryable-errors\n  http-request disable-l7-retry if METH_POST\n"
			if d.tcp {
				mode, observe, retries = "tcp", "layer4", ""
			}
			fmt.Fprintf(&b, "frontend %[1]s\n  mode %[2]s\n  bind %[3]s\n  use_backend %[1]s-sibling if { nbsrv(%[1]s-pods) eq 0 }\n  default_backend %[1]s-pods\n", d.name, mode, address(n, d.port))
			fmt.Fprintf(&b, "backend %s-sibling\n  mode %s\n  server sibling %s no-check\n", d.name, mode, address(n+1, d.port+siblingOffset))
			fmt.Fprintf(&b, "listen %s-pods\n  mode %s\n  bind %s\n%s", d.name, mode, address(n, d.port+siblingOffset), retries)
			if d.checked || d.verdict != failsFew { // otherwise it only connects, without which it would observe nothing
				fmt.Fprintf(&b, "  option httpchk GET %s\n", healthPath)
			}
			for _, cluster := range d.clusters() {
				backup := " backup"
				if cluster == d.preferred() {
					backup = ""
				}
				for pod := 1; pod <= replicas; pod++ {
					fmt.Fprintf(&b, "  server %s-%d %s observe %s%s\n", cluster, pod, at(r.site(cluster).PodAddr(pod), d.port), observe, backup)
				}
			}
		}
		p := r.startHaproxy(t, site, n+1, b.String())
		t.Cleanup(func() {
			if err := p.Err(); err != nil {
				t.Error(err)
			}
			p.Kill()
		})
	}
	for _, d := range deployments {
		var turn atomic.Int64
		d.dial = func(ctx context.Context, _ bool) (net.Conn, error) {
			return r.site(consumer).Dial(ctx, "tcp", address(int(turn.Add(1)), d.port))
		}
	}
}

// changeLinks changes both directions between the caller's cluster and the first region, until the returned function
// is called.
func (r *brownoutRig) changeLinks(t *testing.T, change func(*link.Settings)) (undo func()) {
	t.Helper()
	before := map[wan.Direction]link.Settings{}
	for _, site := range callerSites {
		for _, d := range []wan.Direction{{From: wan.Site(site), To: first}, {From: first, To: wan.Site(site)}} {
			s, err := r.world.WAN.Settings(d.From, d.To)
			must(t, err)
			before[d] = s
			change(&s)
			must(t, r.world.WAN.Set(d.From, d.To, s))
		}
	}
	return func() {
		for d, s := range before {
			must(t, r.world.WAN.Set(d.From, d.To, s))
		}
	}
}

func (r *brownoutRig) loseAFifth(t *testing.T) (cure func()) {
	return r.changeLinks(t, func(s *link.Settings) { s.Loss = 0.2 })
}

// breakAndLengthen takes the link away for 4 s, and brings it back with a round trip of 600 ms.
func (r *brownoutRig) breakAndLengthen(t *testing.T) (cure func()) {
	cure = r.changeLinks(t, func(s *link.Settings) { s.Down = true })
	<-time.After(4 * time.Second)
	r.changeLinks(t, func(s *link.Settings) { s.Down, s.Delay = false, 300*time.Millisecond })
	return cure
}

// cutOffSecondNode drops what the caller's second node sends to other regions.
func (r *brownoutRig) cutOffSecondNode(t *testing.T) (cure func()) {
	drop := func(all bool) {
		for _, region := range []wan.Site{first, second} {
			must(t, r.world.WAN.SetDrop(secondNode, region, all))
		}
	}
	drop(true)
	return func() { drop(false) }
}
