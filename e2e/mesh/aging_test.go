package mesh_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/watchdog"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
)

var (
	agingSeed = flag.Uint64("aging-seed", 1, "seed of the acts of TestAging")
	agingActs = flag.Int("aging-acts", 6, "number of acts in TestAging")
	agingBusy = flag.Int("aging-busy", 0, "number of busy loops beside TestAging")
	agingOnly = flag.String("aging-only", "", "play only the acts of TestAging whose names contain one of these words, which commas separate")
	agingOut  = flag.String("aging-out", "", "directory for the logs of a TestAging that fails")
)

const (
	// agingLimit bounds each wait. The test looks for what never ends, and checks no times.
	agingLimit = 90 * time.Second
	// agingAuthor founds the federation, and runs the policy store.
	agingAuthor = "us-east"
	// agingNode runs the second gateway of us-west, so that its links can fail alone.
	agingNode = "node-2"
)

var agingClusters = []string{"us-east", "us-west", "eu-west"}

// TestAging plays a seeded sequence of ordinary acts on one federation, under traffic. It finds what only a
// long-lived process has: state that outlives its subject, and leaks.
func TestAging(t *testing.T) {
	if *agingActs < 1 || *agingBusy < 0 || *agingBusy > 64 {
		t.Fatalf("ACTS=%d BUSY=%d: want at least one act, and 0 to 64 busy loops", *agingActs, *agingBusy)
	}
	watchdog.Start(t, hangAfter+time.Duration(*agingActs)*time.Minute)
	t.Logf("make e2e-aging SEED=%d ACTS=%d BUSY=%d RUN=%q", *agingSeed, *agingActs, *agingBusy, *agingOnly)
	a := newAging(t)
	acts := slices.DeleteFunc(a.acts(), func(act agingAct) bool {
		return !slices.ContainsFunc(strings.Split(*agingOnly, ","), func(word string) bool { return strings.Contains(act.name, word) })
	})
	if len(acts) == 0 {
		t.Fatalf("RUN=%s is in no act's name: give a word such as scale, leader or cut", *agingOnly)
	}
	a.startTraffic(t)
	a.check(t)
	young := a.footprints(t)
	for n := range *agingBusy {
		_, err := a.world.StartProcess(a.world.Site(agingNode), testbed.Command{Name: fmt.Sprint("busy-", n), Path: "/bin/sh", Args: []string{"-c", "while :; do :; done"}})
		noError(t, err)
	}
	for n := range *agingActs {
		if n%len(acts) == 0 { // each kind comes once in a round, and scaling begins it
			rest := acts[1:]
			a.random.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
		}
		act := acts[n%len(acts)]
		cluster, began := act.clusters[a.random.IntN(len(act.clusters))], time.Now()
		t.Logf("%s act %d: %s in %s", began.Format(time.TimeOnly), n+1, act.name, cluster)
		act.play(t, cluster)
		a.check(t)
	}
	a.leaksNothing(t, young)
	a.restartChangesNothing(t)
	a.neverForbidden(t)
}

// aging is a federation, with a record of what should exist in it. eu-west can only dial out.
type aging struct {
	*joinScene
	random  *rand.Rand
	proxies map[string]*serviceProxy
	traffic agingTraffic

	// exporters are the sorted clusters that export each service of the namespace shop.
	exporters map[string][]string
	// active is the active cluster of each fenced service.
	active map[string]string
	// bound and routed are the clusters that have bound checkout, and that have an HTTPRoute for catalog.
	bound, routed map[string]bool
	// guests counts the clusters that have joined to be removed.
	guests int
}

func newAging(t *testing.T) *aging {
	t.Helper()
	cfg := testbed.DefaultConfig()
	cfg.Sites = map[wan.Site]netip.Prefix{agingNode: netip.MustParsePrefix("10.21.0.0/16")}
	cfg.Matrix = cfg.Matrix.Named(map[wan.Site]wan.Site{"us-east": "us-east", "us-west": "us-west", "eu-west": "eu-west", agingNode: "us-west"})
	a := &aging{
		joinScene: &joinScene{scene: newSceneIn(t, cfg, prepareAging)},
		random:    rand.New(rand.NewPCG(*agingSeed, 0)), proxies: map[string]*serviceProxy{},
		exporters: map[string][]string{
			"checkout": {"us-east", "us-west"}, "catalog": {"eu-west", "us-west"}, "search": {"us-east"},
			"orders": {"eu-west", "us-east", "us-west"}, "ledger": {"eu-west", "us-east", "us-west"}, "offers": nil,
		},
		active: map[string]string{"orders": "us-east"}, bound: map[string]bool{}, routed: map[string]bool{},
	}
	t.Cleanup(func() { a.keepLogs(t) })
	a.joins(t, "us-west", a.invite(t, "us-west"))
	a.joins(t, "eu-west", a.invite(t, "eu-west"))
	routeCRDs, err := os.ReadFile(filepath.Join(a.bin, "crds", "gateway-api.yaml"))
	noError(t, err)
	for name, c := range a.world.Clusters {
		noError(t, c.InstallCRDs(t.Context(), routeCRDs))
		noError(t, c.Apply(t.Context(), a.shopManifest(name)))
		noError(t, a.StartShop(t.Context(), name))
		a.proxies[name] = newServiceProxy(t, c)
	}
	a.awaitCalls(t, "ledger", a.exporters["ledger"]...)
	a.openFence(t, "orders", "cluster: us-east, promotion: 1")
	return a
}

func prepareAging(m *mesh.Mesh) {
	m.Founder = agingAuthor
	m.GatewaySites = map[string]*testbed.Site{"us-west-gateway-2": m.World.Site(agingNode)}
	m.Amend = func(c *testbed.Command) {
		if c.Args = append(c.Args, "--pprof"); strings.Contains(c.Name, "-gateway-") {
			c.Args = append(c.Args, "--shutdown-delay=1s", "--max-shutdown-delay=6s") // a fifth of the chart's
		}
	}
}

func (a *aging) shopManifest(cluster string) string {
	objects := []string{"{apiVersion: v1, kind: Namespace, metadata: {name: shop}}"}
	for service, exporters := range a.exporters {
		port := "name: web, port: 80, targetPort: http"
		if service == "catalog" || service == "search" {
			port += ", appProtocol: http"
		}
		metadata := fmt.Sprintf("metadata: {name: %s, namespace: shop}", service)
		objects = append(objects, fmt.Sprintf("{apiVersion: v1, kind: Service, %s, spec: {selector: {app: checkout}, ports: [{%s}]}}", metadata, port))
		if slices.Contains(exporters, cluster) {
			objects = append(objects, fmt.Sprintf("{apiVersion: multicluster.x-k8s.io/v1beta1, kind: ServiceExport, %s}", metadata))
		}
	}
	if cluster == agingAuthor {
		objects = append(objects, agingPolicy("quick", "targetRefs: [{name: checkout}, {name: catalog}, {name: search}, {name: offers}]"))
	}
	return "---\n" + strings.Join(objects, "\n---\n")
}

// agingPolicy is a RoutingPolicy under which traffic returns within seconds.
func agingPolicy(name, spec string) string {
	return fmt.Sprintf("apiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\nmetadata: {name: %s, namespace: shop, %s}\nspec: {spill: {dwell: 1s, ramp: 1s}, %s}", name, allowUnbound, spec)
}

// run runs causewayctl, which must succeed.
func (a *aging) run(t *testing.T, cluster string, args ...string) {
	t.Helper()
	if out, err := a.ctl(t, cluster, args...); err != nil {
		t.Fatalf("causewayctl %s in %s: %v\n%s", strings.Join(args, " "), cluster, err, out)
	}
}

func (a *aging) keepLogs(t *testing.T) {
	if !t.Failed() || *agingOut == "" {
		return
	}
	dir := filepath.Join(*agingOut, fmt.Sprint("seed-", *agingSeed))
	noError(t, os.RemoveAll(dir))
	noError(t, os.CopyFS(dir, os.DirFS(filepath.Join(a.world.Dir, "logs"))))
	t.Logf("the logs are in %s", dir)
}
