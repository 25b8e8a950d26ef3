package faults

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/priority"
	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/internal/timing"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/internal/polltest"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

var (
	rows = flag.String("rows", "", `rows of the fault matrix to run: "all", "fast", or numbers, such as 5,6; empty is none`)
	out  = flag.String("out", "", "directory for histories and figures; empty keeps none")
	// A machine that does other things too is given more time before a figure is missed; the
	// figure itself is printed as it was.
	slack     = flag.Float64("slack", 1, "factor on every bound of time")
	ratios    = flag.Bool("ratios", false, "also judge how much slower rows 17 and 21 make things, which needs spare cores")
	perRegion = flag.Int("per-region", 2, "clusters in each region")
)

// host is what TestMain got from Enter; tests only read it.
var host *testbed.Host

func TestMain(m *testing.M) {
	if os.Getenv(memberName) != "" {
		fmt.Fprintln(os.Stderr, beMember())
		os.Exit(1)
	}
	if !testbed.Reexecuted() && testneed.Namespaces() != nil {
		os.Exit(m.Run()) // the tests that need a namespace skip themselves
	}
	var err error
	if host, err = testbed.Enter(testbed.Outside{}); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// The regions, by what they are to the shop's clients: the first in the policy's order, the
// next one, and one that only consumes. Each has a cluster of its name, and may have others.
const first, second, consumer = "us-east", "us-west", "eu-west"

// stage is a federation with the shop in two regions, and clients in every cluster.
type stage struct {
	*mesh.Mesh
	world   *testbed.World
	regions map[string]string // by cluster
	clients map[string]*mesh.Client
	wire    *wan.TLSCheck
	sorter  *Sorter
	meter   *timing.Meter
	pods    map[string][]*testbed.Pod // the shop's
	ctx     context.Context           // the world's

	mu     sync.Mutex // guards the ledger and what it has found
	ledger Ledger
	wrong  []string

	revisions Revisions // of the scenarios so far
}

var must = story.Must

// within stretches a bound of time for the machine.
func within(d time.Duration) time.Duration { return time.Duration(float64(d) * *slack) }

const setUpLimit = 8 * time.Minute

func newStage(t *testing.T, storeSize, inRegion int) *stage {
	t.Helper()
	testneed.Require(t, testneed.Namespaces(), testneed.Assets())
	bin, err := testbed.FindBin()
	must(t, err)
	cfg := testbed.DefaultConfig().PerRegion(inRegion)
	cfg.Bin, cfg.Dir, cfg.LargeHeaps = bin, t.TempDir(), true
	world, err := testbed.New(cfg, testbed.Deps{Host: host})
	must(t, err)
	s := &stage{world: world, meter: timing.Start(t), regions: map[string]string{}, wire: &wan.TLSCheck{}, sorter: NewSorter(), clients: map[string]*mesh.Client{}, ledger: Ledger{}, revisions: Revisions{}}
	for _, c := range cfg.Clusters {
		s.regions[c.Name] = c.Region
	}
	world.WAN.Capture(func(p wan.Packet) {
		s.wire.Packet(p)
		s.sorter.Kind(p)
	})
	ctx, cancel := context.WithCancel(context.Background())
	s.ctx = ctx
	ended := make(chan error, 1)
	go func() { ended <- world.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("running the world: %v", err)
		}
	})
	t.Cleanup(func() { s.tails(t) })
	bounded, stop := context.WithTimeout(ctx, setUpLimit)
	defer stop()
	must(t, world.Start(bounded))
	s.Mesh, err = mesh.New(world, bin)
	must(t, err)
	s.Step, s.StoreSize = t.Logf, storeSize
	must(t, s.Install(ctx, bounded))
	for _, c := range world.Clusters {
		must(t, s.ApplyShop(bounded, c))
	}
	must(t, s.startShop(bounded, s.exporters()...))
	for _, name := range s.exporters() {
		must(t, s.ApplySample(bounded, world.Clusters[name], "serviceexport.yaml"))
	}
	must(t, s.ApplySample(bounded, world.Clusters[consumer], "routingpolicy.yaml"))
	for name, c := range world.Clusters {
		s.clients[name] = mesh.NewClient(c, "shop", "checkout")
		go s.clients[name].Run(ctx)
	}
	must(t, s.awaitFirst(2*time.Minute))
	// Having started together, six API servers collect their garbage together, for seconds.
	if err := priority.LowerControlPlanes(s.world); err != nil {
		t.Log(err)
	}
	go s.watch(ctx)
	return s
}

// clusters are those of regions, sorted.
func (s *stage) clusters(regions ...string) (out []string) {
	for name, region := range s.regions {
		if slices.Contains(regions, region) {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

func (s *stage) exporters() []string { return s.clusters(first, second) }

// elsewhere says where a cluster's gateways still send a part of new connections, if it is
// none of the wanted clusters: single clients do not show the last steps of a ramp.
func (s *stage) elsewhere(from string, wanted ...string) string {
	for _, g := range s.replicas(s.Gateways, from) {
		var table struct{ Routes []table.Route }
		if err := get(s.ctx, g, s.world.Clusters[from].Site, "/config", &table); err != nil {
			return err.Error()
		}
		for _, r := range table.Routes {
			for _, tier := range r.Tiers {
				for _, t := range tier.Targets {
					if t.Share > 0 && !slices.Contains(wanted, string(t.Cluster)) {
						return fmt.Sprintf("%s sends %d of 1000 clients to %s", g.Process.Name, t.Share, t.Cluster)
					}
				}
			}
		}
	}
	return ""
}

// notHome says which of the consumer's calls still avoid the first region, by the table or by a gateway's own move.
func (s *stage) notHome() string {
	_, status, err := s.status(s.ctx, consumer)
	if err != nil {
		return err.Error()
	}
	for _, service := range status.Services {
		for _, c := range service.Candidates {
			if c.Region == first && c.Degraded != nil && c.Degraded.Moved > 0 {
				return c.Cluster + ": " + service.DegradedText(c)
			}
		}
	}
	return s.elsewhere(consumer, s.clusters(first)...)
}

// awaitFirst waits until the consumer's clients are served by the first region.
func (s *stage) awaitFirst(limit time.Duration) error {
	return s.clients[consumer].AwaitServed(s.ctx, limit, func(served string) bool { return s.regions[clusterOf(served)] == first })
}

// startShop starts two pods in each of the clusters, and keeps them at hand.
func (s *stage) startShop(ctx context.Context, clusters ...string) error {
	s.pods = map[string][]*testbed.Pod{}
	for _, name := range clusters {
		c := s.world.Clusters[name]
		for n := 1; n <= 2; n++ {
			pod, err := c.StartPod(ctx, testbed.PodSpec{
				Namespace: "shop", Name: fmt.Sprintf("checkout-%d", n), Labels: map[string]string{"app": "checkout"},
				Addr: c.Site.PodAddr(n), Ports: map[string]uint16{"http": 8080},
			})
			if err != nil {
				return err
			}
			if err := pod.AwaitReady(ctx); err != nil {
				return err
			}
			s.pods[name] = append(s.pods[name], pod)
		}
	}
	return nil
}

// tails quotes the logs when a test has failed: their files go with it.
func (s *stage) tails(t *testing.T) {
	if !t.Failed() || s.Mesh == nil {
		return
	}
	for _, p := range s.Processes() {
		t.Logf("the end of %s's log:\n%s", p.Name, p.Tail())
	}
}

// get reads JSON from a process's admin endpoint.
func get(ctx context.Context, pod *testbed.Pod, site *testbed.Site, path string, into any) error {
	return ask(ctx, pod, site, path, func(body io.Reader) error { return json.NewDecoder(body).Decode(into) })
}

// ask gives what a process's admin endpoint answers to read.
func ask(ctx context.Context, pod *testbed.Pod, site *testbed.Site, path string, read func(io.Reader) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	transport := &http.Transport{DialContext: site.Dial, DisableKeepAlives: true}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s:8080%s", pod.Spec.Addr, path), nil)
	if err != nil {
		return err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	return read(resp.Body)
}

// watch keeps the ledger of every gateway's table until ctx ends.
func (s *stage) watch(ctx context.Context) {
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for name, c := range s.world.Clusters {
			for _, g := range s.replicas(s.Gateways, name) {
				var config struct{ Version Version }
				if !g.Process.Running() || get(ctx, g, c.Site, "/config", &config) != nil {
					continue
				}
				s.mu.Lock()
				if trouble := s.ledger.Note(g.Process.PID(), config.Version); trouble != "" {
					s.wrong = append(s.wrong, g.Process.Name+": "+trouble)
				}
				s.mu.Unlock()
			}
		}
	}
}

// policies sees to it that no cluster has gone back to an older policy since the last scenario.
func (s *stage) policies(t *testing.T) {
	t.Helper()
	for name, c := range s.world.Clusters {
		out, err := c.Kubectl(s.ctx, nil, "get", "effectivepolicies", "-A", "-o", "json")
		must(t, err)
		var list api.EffectivePolicyList
		must(t, json.Unmarshal([]byte(out), &list))
		if len(list.Items) == 0 {
			t.Errorf("I7: no policy is in force in %s", name)
		}
		for _, p := range list.Items {
			if trouble := s.revisions.Note(name, p.Namespace+"/"+p.Name, p.Spec.Revision); trouble != "" {
				t.Error(trouble)
			}
		}
	}
}

// offences are what the ledger has found since it was last asked.
func (s *stage) offences() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := s.wrong
	s.wrong = nil
	return out
}

// status is what a cluster's leading operator says.
func (s *stage) status(ctx context.Context, cluster string) (*testbed.Pod, explain.Status, error) {
	var last error
	for _, o := range s.replicas(s.Operators, cluster) {
		var status explain.Status
		if !o.Process.Running() {
			continue
		}
		if last = get(ctx, o, s.world.Clusters[cluster].Site, "/v1/status", &status); last == nil && status.Leading {
			return o, status, nil
		}
	}
	return nil, explain.Status{}, fmt.Errorf("no operator of %s says that it leads: %w", cluster, last)
}

// member is what a cluster says of another one; its verdict is empty while nobody answers.
func (s *stage) member(ctx context.Context, from, of string) explain.Member {
	_, status, err := s.status(ctx, from)
	if err != nil {
		return explain.Member{Cause: err.Error()}
	}
	for _, m := range status.Members {
		if m.Name == of {
			return m
		}
	}
	return explain.Member{Cause: "not a member"}
}

// eventually polls until check says nothing, and returns how long that took.
func eventually(t *testing.T, limit time.Duration, check func() string) time.Duration {
	t.Helper()
	began, trouble := time.Now(), ""
	if !polltest.Within(limit, func() bool { trouble = check(); return trouble == "" }) {
		t.Errorf("after %s: %s", limit, trouble)
	}
	return time.Since(began)
}

// keep writes a file of the run's.
func keep(t *testing.T, name string, write func(*os.File) error) {
	t.Helper()
	if *out == "" {
		return
	}
	must(t, os.MkdirAll(*out, 0o755))
	f, err := os.Create(filepath.Join(*out, strings.ReplaceAll(name, " ", "-")))
	must(t, err)
	must(t, write(f))
	must(t, f.Close())
}
