package faults

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/e2e/attack"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// shopName is what a client of plain TLS asks a gateway for.
const shopName = "80.checkout.shop.svc.clusterset.local"

// metrics is what a process says of itself. Who says nothing would pass every bound: it has to answer.
func (x *strike) metrics(cluster string, pod *testbed.Pod) string {
	x.t.Helper()
	var text []byte
	eventually(x.t, within(10*time.Second), func() string {
		err := ask(x.ctx, pod, x.cluster(cluster).Site, "/metrics", func(body io.Reader) (err error) {
			text, err = io.ReadAll(body)
			return err
		})
		if err != nil || !attack.Held(string(text)).Told() {
			text = nil
			return fmt.Sprintf("%s does not say what it holds: %v", pod.Process.Name, err)
		}
		return ""
	})
	if text == nil {
		x.t.FailNow()
	}
	return string(text)
}

// port connects to the one that other clusters use of a gateway of the first region, from
// the n-th address of a place near it.
func (x *strike) port(g *testbed.Pod, n int) (net.Conn, error) {
	site := x.cluster(first).Site
	return site.DialFrom(x.ctx, "tcp", site.Addr(201, byte(n)), netip.AddrPortFrom(g.Spec.Addr, g.Spec.Ports["gateway"]).String())
}

const (
	attackers = 5000
	// fewest have to be in hand at a time, or nothing was shown: a gateway lets in some 1,500 strangers.
	fewest = 500
	// sources are the addresses that attackers come from: no gateway lets one have many.
	sources = 20
	// helloLimit and shakeLimit are how long a gateway waits for a ClientHello, and for a
	// handshake.
	helloLimit, shakeLimit = 5 * time.Second, 10 * time.Second
)

// slowloris: half of the attackers say a ClientHello a byte a second, the others all of it
// and nothing more. Whoever is refused or closed comes again.
func slowloris(x *strike) func() {
	<-time.After(5 * time.Second) // of traffic to compare with
	g, before := x.Gateways[first][0], x.fault
	x.fault = time.Now()
	idle := attack.Held(x.metrics(first, g))
	ctx, stop := context.WithCancel(x.ctx)
	var all sync.WaitGroup
	var borne [2]time.Duration
	hello := attack.Hello(shopName)
	var came atomic.Int64
	dial := func(n int) (net.Conn, error) {
		conn, err := x.port(g, n%sources)
		if err == nil {
			came.Add(1)
		}
		return conn, err
	}
	leave := x.undo(func() { stop(); all.Wait() })
	all.Go(func() { borne[0] = attack.Lingerers(ctx, attackers/2, helloLimit, dial, hello[:1], hello[1:]) })
	all.Go(func() { borne[1] = attack.Lingerers(ctx, attackers/2, helloLimit, dial, hello, nil) })
	eventually(x.t, within(x.lasts), func() string {
		if n := came.Load(); n < attackers {
			return fmt.Sprintf("%d of %d attackers have come", n, attackers)
		}
		return ""
	})
	now := attack.Held(x.metrics(first, g))
	inHand, each := now.Since(idle)
	x.figure("attackers_in_hand", inHand, "connections")
	x.figure("kib_per_attacker", each/1024, "KiB")
	if inHand < fewest {
		x.t.Errorf("%.0f attackers are in hand: the scenario shows nothing", inHand)
	}
	if each > 16<<10 {
		x.t.Errorf("an attacker in hand costs %.1f KiB, want at most 16", each/1024)
	}
	return func() {
		x.slower(before, x.fault, time.Now(), 2)
		leave()
		for i, limit := range []time.Duration{helloLimit, shakeLimit} {
			x.figure([]string{"hello", "handshake"}[i]+"_closed_after", borne[i].Seconds(), "s")
			if borne[i] > within(limit)+time.Second {
				x.t.Errorf("an attacker was borne for %s, want %s", borne[i], limit)
			}
			if borne[i] < limit/2 {
				x.t.Errorf("no attacker was borne for longer than %s: the scenario shows nothing", borne[i])
			}
		}
	}
}

// slower compares the consumer's clients in two stretches of time, which fault divides.
func (x *strike) slower(from, fault, to time.Time, most float64) {
	x.t.Helper()
	results := x.loads[consumer].Results()
	was, is := load.Quantile(load.Between(results, from, fault), 0.99), load.Quantile(load.Between(results, fault, to), 0.99)
	x.figure("good_p99_before_ms", float64(was.Milliseconds()), "ms")
	x.figure("good_p99_ms", float64(is.Milliseconds()), "ms")
	if limit := within(time.Duration(most * float64(was))); *ratios && is > limit {
		x.t.Errorf("good clients are answered within %s (p99), and were within %s: want at most %s", is, was, limit)
	}
}

// oddHellos says every odd ClientHello to both gateways of the first region, again and
// again: only the sound ones are answered.
func oddHellos(x *strike) func() {
	const rounds = 20
	said := 0
	for _, g := range x.Gateways[first] {
		answered := func(hello []byte) bool {
			x.t.Helper()
			conn, err := x.port(g, said%sources)
			x.must(err)
			defer func() { _ = conn.Close() }()
			said++
			yes, err := attack.Answered(conn, hello, within(2*helloLimit))
			if err != nil {
				x.t.Errorf("%s: %v", g.Process.Name, err)
			}
			return yes
		}
		for range rounds {
			for what, hello := range attack.OddHellos(shopName) {
				if answered(hello) {
					x.t.Errorf("%s answers a ClientHello with %s", g.Process.Name, what)
				}
			}
		}
		if !answered(attack.Hello(shopName)) || !answered(attack.HelloInParts(shopName)) {
			x.t.Errorf("%s does not answer a sound ClientHello", g.Process.Name)
		}
		if !g.Process.Running() {
			x.t.Errorf("%s has ended", g.Process.Name)
		}
	}
	x.figure("hellos", float64(said), "connections")
	return func() {}
}

// guest is a client of one gateway that has got an answer, and keeps its connection.
type guest struct {
	net.Conn
	answers *bufio.Reader
	served  string // the cluster that has answered last
}

func (g *guest) ask() error {
	_ = g.SetDeadline(time.Now().Add(within(patience)))
	if _, err := io.WriteString(g, "GET / HTTP/1.1\r\nHost: checkout.shop.svc\r\n\r\n"); err != nil {
		return err
	}
	served, err := load.ReadAnswer(g.answers)
	g.served = clusterOf(served)
	return err
}

// through makes guests of one of the first region's gateways.
func (x *strike) through(g *testbed.Pod) func() (*guest, error) {
	x.t.Helper()
	site := x.cluster(first).Site
	var config struct{ Routes []table.Route }
	x.must(get(x.ctx, g, site, "/config", &config))
	i := slices.IndexFunc(config.Routes, func(r table.Route) bool { return r.Port.Service.Name == "checkout" })
	if i < 0 {
		x.t.Fatalf("%s has no route to the shop", g.Process.Name)
	}
	address := netip.AddrPortFrom(g.Spec.Addr, config.Routes[i].EgressPort).String()
	return func() (*guest, error) {
		conn, err := site.DialFrom(x.ctx, "tcp", site.ClientAddr(2), address)
		if err != nil {
			return nil, err
		}
		c := &guest{Conn: conn, answers: bufio.NewReader(conn)}
		if err := c.ask(); err != nil {
			_ = conn.Close()
			return nil, err
		}
		return c, nil
	}
}

// besieged keeps a crowd at a gateway that has no room for it for a while. Those who are in
// must not notice, and the gateway must answer its probes.
func (x *strike) besieged(g *testbed.Pod, held []*guest, connect func() (*guest, error), length time.Duration) (cores float64) {
	x.t.Helper()
	ctx, stop := context.WithCancel(x.ctx)
	var crowd sync.WaitGroup
	crowd.Go(func() { attack.Crowd(ctx, 100, connect) })
	defer func() { stop(); crowd.Wait() }()
	refused := func() float64 { return attack.Metric(x.metrics(first, g), "causeway_egress_shed_total") }
	eventually(x.t, within(10*time.Second), func() string {
		if refused() == 0 {
			return "nobody is refused"
		}
		return ""
	})
	spent := func() float64 { return attack.Metric(x.metrics(first, g), "process_cpu_seconds_total") }
	began, before := time.Now(), spent()
	for time.Since(began) < length && x.stand(held) {
		if err := ask(x.ctx, g, x.cluster(first).Site, "/healthz", func(io.Reader) error { return nil }); err != nil {
			x.t.Errorf("/healthz: %v", err)
		}
		<-time.After(100 * time.Millisecond)
	}
	return (spent() - before) / time.Since(began).Seconds()
}

// stand says whether all connections that are held still get answers.
func (x *strike) stand(held []*guest) bool {
	x.t.Helper()
	for i, c := range held {
		if err := c.ask(); err != nil {
			x.t.Errorf("established connection %d of %d: %v", i+1, len(held), err)
			return false
		}
	}
	return true
}

// freeAgain measures until a gateway takes new clients, and serves them at home.
func (x *strike) freeAgain(connect func() (*guest, error), limit time.Duration) {
	x.t.Helper()
	took := eventually(x.t, within(limit), func() string {
		for range 20 {
			c, err := connect()
			if err != nil {
				return "no new client is served: " + err.Error()
			}
			_ = c.Close()
			if c.served != first {
				return "a new client is served by " + c.served + ", and could be at home"
			}
		}
		return ""
	})
	x.figure("recovers_after", took.Seconds(), "s")
}

func closeAll(held []*guest) {
	for _, c := range held {
		_ = c.Close()
	}
}

// fewDescriptors leaves a gateway 50 descriptors more than it uses, and lets 100 clients come.
func fewDescriptors(x *strike) func() {
	g := x.Gateways[first][0]
	connect := x.through(g)
	var was unix.Rlimit
	x.must(unix.Prlimit(g.Process.PID(), unix.RLIMIT_NOFILE, nil, &was))
	var held []*guest
	heal := x.undo(func() {
		closeAll(held)
		x.must(unix.Prlimit(g.Process.PID(), unix.RLIMIT_NOFILE, &was, nil))
	})
	for range 10 {
		c, err := connect()
		x.must(err)
		held = append(held, c)
	}
	few := was
	few.Cur = uint64(attack.Held(x.metrics(first, g)).Descriptors) + 50
	x.must(unix.Prlimit(g.Process.PID(), unix.RLIMIT_NOFILE, &few, nil))
	cores := x.besieged(g, held, connect, 10*time.Second)
	x.figure("processor", 100*cores, "percent")
	if cores > 0.10 {
		x.t.Errorf("it needs %.0f %% of a processor, want at most 10", 100*cores)
	}
	return func() {
		x.freeAgain(connect, time.Second)
		heal()
	}
}

// littleMemory gives a gateway 1.3 times the memory that it needs, and lets three times as many
// clients come as that is enough for.
func littleMemory(x *strike) func() {
	said := x.metrics(first, x.Gateways[first][0])
	limit := 1.3 * (attack.Metric(said, "go_memstats_sys_bytes") - attack.Metric(said, "go_memstats_heap_released_bytes"))
	var held []*guest
	heal := x.undo(func() {
		x.Amend = nil
		closeAll(held)
		x.must(x.ReplaceGateway(x.ctx, x.cluster(first), 1))
	})
	x.Amend = func(c *testbed.Command) { c.Env = append(c.Env, fmt.Sprintf("GOMEMLIMIT=%.0f", limit)) }
	x.must(x.ReplaceGateway(x.ctx, x.cluster(first), 1))
	x.Amend = nil
	x.fault = time.Now()
	g := x.Gateways[first][0]
	connect := x.through(g)
	var refused int
	held, refused = attack.Fill(10_000, connect)
	x.figure("limit", limit/(1<<20), "MiB")
	x.figure("clients_in", float64(len(held)), "connections")
	x.figure("clients_refused", float64(refused), "connections")
	x.besieged(g, held, connect, 10*time.Second)
	x.figure("resident", attack.Held(x.metrics(first, g)).Resident/(1<<20), "MiB")
	return func() {
		closeAll(held)
		x.freeAgain(connect, 5*time.Second)
		heal()
	}
}

// churn makes connections through all gateways, and sees to it that nothing is left of them in
// any process of Causeway's.
func churn(x *strike) {
	const clients, pause = 3000, 10 * time.Millisecond
	var names []string
	look := func() (out []attack.Holding) {
		names = names[:0]
		for _, pods := range []map[string][]*testbed.Pod{x.Gateways, x.Operators} {
			for _, cluster := range []string{consumer, first} {
				for _, pod := range x.replicas(pods, cluster) {
					names, out = append(names, pod.Process.Name), append(out, attack.Held(x.metrics(cluster, pod)))
				}
			}
		}
		return out
	}
	before, err := attack.Settle(within(3*time.Minute), nil, look)
	x.must(err)
	ctx, stop := context.WithTimeout(x.ctx, clients*pause)
	defer stop()
	r := &load.Recorder{Every: pause, Timeout: within(patience), Do: x.clients[consumer].Request}
	x.fault = time.Now()
	r.Run(ctx)
	x.judge(consumer, r.Results(), time.Now())
	after, err := attack.Settle(within(5*time.Minute), before, look)
	if err != nil {
		x.t.Error(err)
	}
	x.figure("connections", float64(len(r.Results())), "connections")
	x.figure("settled_after", time.Since(x.fault).Seconds()-(clients*pause).Seconds(), "s")
	for i, name := range names {
		x.t.Logf("%s: descriptors %v to %v, goroutines %v to %v, resident MiB %.1f to %.1f", name, before[i].Descriptors, after[i].Descriptors,
			before[i].Goroutines, after[i].Goroutines, before[i].Resident/(1<<20), after[i].Resident/(1<<20))
	}
}

// previousBeside rolls clusters to the previous version, one after another, and back, the last
// one first.
func previousBeside(clusters ...string) func(*strike) func() {
	return func(x *strike) func() {
		x.rollToPrevious(clusters...)()
		elsewhere := 0
		for _, r := range x.loads[consumer].Results() {
			if r.Err == nil && x.regions[clusterOf(r.Served)] != first {
				elsewhere++
			}
		}
		x.figure("served_elsewhere", float64(elsewhere), "connections")
		return func() {}
	}
}

// rollToPrevious rolls clusters to the previous version. The returned function rolls them back, the last one first.
func (x *strike) rollToPrevious(clusters ...string) (undo func()) {
	bin, err := testbed.FindBin()
	x.must(err)
	previous := filepath.Join(bin, "previous")
	if _, err := os.Stat(filepath.Join(previous, "causeway-operator")); err != nil {
		x.t.Fatalf("%v: run hack/previous.sh first", err)
	}
	defer func() { x.Amend = nil }()
	x.Amend = func(c *testbed.Command) { c.Path = filepath.Join(previous, filepath.Base(c.Path)) }
	var back []func()
	for _, c := range clusters {
		back = append(back, x.undo(func() { x.roll(c) }))
		x.roll(c)
	}
	return func() {
		for _, roll := range slices.Backward(back) {
			roll()
		}
	}
}

// rollOperators replaces a cluster's operators, one after another.
func (x *strike) rollOperators(cluster string) {
	x.t.Helper()
	c := x.cluster(cluster)
	for n := 1; n <= len(x.Operators[cluster]); n++ {
		x.must(x.Operators[cluster][n-1].Delete(x.ctx))
		x.must(x.StartOperator(x.ctx, c, n))
		x.must(x.Operators[cluster][n-1].AwaitReady(x.ctx))
	}
	x.leader(cluster)
}

// roll replaces every process of a cluster's, one after another.
func (x *strike) roll(cluster string) {
	x.t.Helper()
	c := x.cluster(cluster)
	x.rollOperators(cluster)
	for n := 1; n <= len(x.Gateways[cluster]); n++ {
		x.must(x.ReplaceGateway(x.ctx, c, n))
	}
	var version struct{ Version string }
	x.must(get(x.ctx, x.Gateways[cluster][0], c.Site, "/v1/version", &version))
	if strings.HasPrefix(version.Version, "previous") != (x.Amend != nil) {
		x.t.Errorf("%s runs the version %q", cluster, version.Version)
	}
	x.t.Logf("%s runs the version %s", cluster, version.Version)
}
