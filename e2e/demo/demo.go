package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
)

const (
	setupLimit = 4 * time.Minute
	rate       = 20 * time.Millisecond  // 50 requests per second, each on a new connection
	idleRate   = 200 * time.Millisecond // after the figures
	timeout    = 5 * time.Second
	inARow     = 50
	settled    = 3 * time.Second // of undisturbed traffic before and after each event
	outage     = 8 * time.Second
	lost       = "us-east"
	backup     = "us-west"
	consumer   = "eu-west"
	// consoleListener names the listener on the host that leads to the consumer's console.
	consoleListener = "console"
)

// demo is one performance.
type demo struct {
	world   *testbed.World
	ctx     context.Context // the world's: outlives the performance
	bin     string
	out     string
	started time.Time
	once    bool
	store   *mesh.UserStore // nil: one of the demo's own
	console net.Listener

	ctlBuild ctlBuild

	mu         sync.Mutex
	served     string        // cluster that answered last
	reported   []load.Result // those of the latest line of shares
	unreported []load.Result // those that have ended since
	problems   []string
}

func (d *demo) say(format string, args ...any) {
	fmt.Printf("[%6.1fs] %s\n", time.Since(d.started).Seconds(), fmt.Sprintf(format, args...))
}

// promise notes a failure of what the demo promises, without ending it.
func (d *demo) promise(kept bool, format string, args ...any) {
	if !kept {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.problems = append(d.problems, fmt.Sprintf(format, args...))
	}
}

func (d *demo) play(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, setupLimit)
	defer cancel()
	m, client, first, err := d.setUp(bounded)
	if err != nil {
		return err
	}
	figures, err := d.loseRegion(ctx, client)
	if err != nil {
		return err
	}
	if err := d.ctlBuild.await(ctx, func() {
		d.say("the second act needs causewayctl, which is still being compiled; only the first run waits for that")
	}); err != nil {
		return err
	}
	second, err := d.brownout(ctx, m, client)
	if err != nil {
		return err
	}
	figures = append(figures, second...)
	figures = append([]figure{
		{"clusters", float64(len(d.world.Clusters)), "count"},
		{"demo_start_to_first_request_ms", ms(first.at.Sub(d.started)), "ms"},
		{"first_cross_region_request_ms", ms(first.sinceApply), "ms"},
	}, figures...)
	figures = append(figures, figure{"rss_total_mib", float64(d.world.PeakMiB()), "MiB"})
	fmt.Println()
	printFigures(figures)
	if err := d.verdict(); err != nil || d.once {
		return err
	}
	d.lookAround(m)
	keepCalling(ctx, client)
	fmt.Println()
	return nil
}

func (d *demo) verdict() error {
	if len(d.problems) == 0 {
		return nil
	}
	for _, p := range d.problems {
		d.say("CHECK FAILED: %s", p)
	}
	return fmt.Errorf("%d of the demo's checks failed; logs are in %s", len(d.problems), filepath.Join(d.out, "logs"))
}

// firstRequest is when the consumer was first served from another region.
type firstRequest struct {
	at         time.Time
	sinceApply time.Duration
}

func (d *demo) setUp(ctx context.Context) (*mesh.Mesh, *mesh.Client, firstRequest, error) {
	var first firstRequest
	d.say("starting three Kubernetes clusters as local processes: kube-apiserver, kube-controller-manager, etcd and cert-manager")
	d.say("emulated links (%s) connect them, with round-trip times of 66, 64 and 146 ms", d.world.WAN.Kind())
	if err := d.world.Start(ctx); err != nil {
		return nil, nil, first, err
	}
	d.say("control planes are ready")
	m, err := mesh.New(d.world, d.bin)
	if err != nil {
		return nil, nil, first, err
	}
	m.Step, m.UserStore = d.say, d.store
	m.Amend = func(c *testbed.Command) {
		if settings := os.Getenv("GATEWAY_GODEBUG"); settings != "" && filepath.Base(c.Path) == "causeway-gateway" {
			c.Env = append(c.Env, "GODEBUG="+settings)
		}
	}
	if err := m.Install(d.ctx, ctx); err != nil {
		return nil, nil, first, err
	}
	d.say("all three MeshFederations are Ready")
	go m.ForwardConsole(d.console, d.world.Clusters[consumer])
	d.say("watch in the console: http://%s/", d.console.Addr())
	if err := d.applyShop(ctx, m); err != nil {
		return nil, nil, first, err
	}
	applied := time.Now()
	d.say("a client in %s now calls the service shop/checkout, which has no pods in that cluster", consumer)
	client := mesh.NewClient(d.world.Clusters[consumer], "shop", "checkout")
	go client.Run(d.ctx)
	served, err := client.First(ctx)
	if err != nil {
		return nil, nil, first, err
	}
	first = firstRequest{at: time.Now(), sinceApply: time.Since(applied)}
	d.say("first request: answered by %s, over mTLS between the gateways", served)
	return m, client, first, nil
}

// applyShop is what a user does: a service, its pods, exports and a policy.
func (d *demo) applyShop(ctx context.Context, m *mesh.Mesh) error {
	d.say("kubectl apply -f config/samples/shop.yaml, as plain TCP; two pods of checkout in %s and in %s", lost, backup)
	for _, c := range d.world.Clusters {
		if err := m.ApplyShop(ctx, c); err != nil {
			return err
		}
	}
	if err := m.StartShop(ctx, lost, backup); err != nil {
		return err
	}
	d.say("kubectl apply -f config/samples/serviceexport.yaml in both, routingpolicy.yaml in %s", consumer)
	for _, name := range []string{lost, backup} {
		if err := m.ApplySample(ctx, d.world.Clusters[name], "serviceexport.yaml"); err != nil {
			return err
		}
	}
	return m.ApplySample(ctx, d.world.Clusters[consumer], "routingpolicy.yaml")
}

// loseRegion runs the load, drops every packet of a region, lets them through
// again, and computes the figures from the samples.
func (d *demo) loseRegion(ctx context.Context, client *mesh.Client) ([]figure, error) {
	if err := client.AwaitServedBy(ctx, lost, 30*time.Second); err != nil {
		return nil, err
	}
	d.say("the client opens a new connection every %s and keeps one more open; each line shows which region answered in the last second", rate)
	loadCtx, stop := context.WithCancel(ctx)
	defer stop()
	recorder := &load.Recorder{Every: rate, Timeout: timeout, Do: client.Request, OnResult: d.watch}
	established := &load.Session{Every: 50 * time.Millisecond, Dial: client.Dial}
	begin := time.Now()
	var wg sync.WaitGroup
	wg.Go(func() { recorder.Run(loadCtx) })
	wg.Go(func() { established.Run(loadCtx) })
	wg.Go(func() { d.reportShares(loadCtx) })

	pause(ctx, settled)
	d.say("OUTAGE: all packets to and from %s are silently dropped; requests in flight there may fail", lost)
	fault := time.Now()
	if err := d.world.WAN.Isolate(wan.Site(lost), true); err != nil {
		return nil, err
	}
	pause(ctx, outage)
	d.say("RECOVERY: %s is reachable again; its traffic returns gradually", lost)
	healed := time.Now()
	if err := d.world.WAN.Isolate(wan.Site(lost), false); err != nil {
		return nil, err
	}
	back := d.await(ctx, func() bool { return d.served == lost })
	pause(ctx, settled)
	if back && d.await(ctx, func() bool { return allAnsweredBy(d.reported, lost) }) {
		d.say("%s serves all requests again", lost)
	}
	stop()
	wg.Wait()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := errors.Join(d.keep("requests.csv", begin, recorder.Results()), d.keep("established.csv", begin, established.Results())); err != nil {
		return nil, err
	}
	d.say("every request is recorded in %s", filepath.Join(d.out, "requests.csv"))
	return d.figures(recorder.Results(), established, fault, healed, back), nil
}

// watch takes each result as it ends.
func (d *demo) watch(r load.Result) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.Err == nil {
		d.served = clusterOf(r.Served)
	}
	d.unreported = append(d.unreported, r)
}

// reportShares prints once a second which clusters have answered, until ctx ends.
func (d *demo) reportShares(ctx context.Context) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		d.mu.Lock()
		results := d.unreported
		d.reported, d.unreported = results, nil
		d.mu.Unlock()
		d.say("  %s", shares(results))
	}
}

// await waits at most 30 s for a condition, which it evaluates under d.mu.
func (d *demo) await(ctx context.Context, condition func() bool) bool {
	return d.awaitWithin(ctx, 30*time.Second, condition)
}

func (d *demo) awaitWithin(ctx context.Context, limit time.Duration, condition func() bool) bool {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for began := time.Now(); time.Since(began) < limit; {
		d.mu.Lock()
		met := condition()
		d.mu.Unlock()
		if met {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-ticker.C:
		}
	}
	return false
}

func (d *demo) keep(name string, begin time.Time, results []load.Result) error {
	f, err := os.Create(filepath.Join(d.out, name))
	if err != nil {
		return err
	}
	return errors.Join(load.WriteCSV(f, begin, results), f.Close())
}

// keepCalling gives the console traffic to show, until ctx ends. It keeps no results.
func keepCalling(ctx context.Context, client *mesh.Client) {
	ticker := time.NewTicker(idleRate)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		bounded, cancel := context.WithTimeout(ctx, timeout)
		_, _ = client.Request(bounded) // the gateways count failures, and the console shows them
		cancel()
	}
}

// pause lets the load run; it waits for nothing else.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

func (d *demo) lookAround(m *mesh.Mesh) {
	config, kubectl := d.world.MergedKubeconfig(), "kubectl"
	if _, err := exec.LookPath(kubectl); err != nil {
		if path, err := d.world.KubectlPath(); err == nil {
			kubectl = path
		}
	}
	fmt.Printf(`
Everything stays up until Ctrl-C, and the client keeps calling. The console is at

  http://%[4]s/

Look around in another terminal:

  export KUBECONFIG=%[1]s
  %[3]s --context eu-west get serviceimports,routingpolicies,effectivepolicies,meshfederations -A
  %[3]s --context us-east get pods,serviceexports -A
  %[2]s/causewayctl status --context eu-west
  %[2]s/causewayctl explain checkout -n shop --from eu-west

Rehearse the loss of the region, and see how long clients notice it:

  %[2]s/causewayctl drill run -f config/samples/failoverdrill-region.yaml --context eu-west

Or a brownout:

  %[2]s/causewayctl drill run -f config/samples/failoverdrill-brownout.yaml --context eu-west

Kill any process to see the effect; the demo restarts none:

`, config, d.bin, kubectl, d.console.Addr())
	for _, p := range m.Processes() {
		fmt.Printf("  kill -9 %-7d # %s\n", p.PID(), p.Name)
	}
	fmt.Printf("\nLogs: %s\n", filepath.Join(d.out, "logs"))
}
