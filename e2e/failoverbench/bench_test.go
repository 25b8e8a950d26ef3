//go:build bench

package failoverbench

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/wan"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

var (
	out    = flag.String("out", "", "directory for samples and the plot; what it has of earlier runs is added to; empty keeps none")
	runs   = flag.Int("runs", 30, "runs of each fault, beside those that out has")
	within = flag.Duration("within", 0, "no run begins so long after the first; 0 is no bound")
	every  = flag.Duration("every", 5*time.Millisecond, "pause between two new connections of each system's clients, to all services in turn")
	longer = flag.Int("longer", 15, "each so many runs one is long enough for haproxy's default checks")
)

const (
	// before is watched traffic before each fault; during is how long a fault lasts, and
	// duringLong in a run that haproxy with default checks counts in: three checks that time out after 2 s, 2 s apart.
	before, during, duringLong = 500 * time.Millisecond, 2800 * time.Millisecond, 18 * time.Second
	// homeWithin is how long clients may take to be back, and steadyRow how many answers in a
	// row from the first region show that they are.
	homeWithin, steadyRow = 40 * time.Second, 30
	patience              = 10 * time.Second // of one request
)

// system is one of those that are compared, with clients of its own.
type system struct {
	name  string
	load  *load.Recorder
	limit map[string]time.Duration // what a good request may take, by the region that serves
	usual map[string]time.Duration // and the median
	first func(served string) bool // says whether the first region has answered

	mu  sync.Mutex
	row int // latest answers in a row from the first region
}

// client's request on a new connection says who served it.
func (c *client) request(ctx context.Context) (string, error) {
	conn, err := c.dial(ctx)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: checkout.shop.svc\r\nConnection: close\r\n\r\n"); err != nil {
		return "", err
	}
	served, err := load.ReadAnswer(bufio.NewReader(conn))
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	return served, err
}

func (r *rig) newSystem(name string, every time.Duration, do load.Do) *system {
	s := &system{name: name, limit: map[string]time.Duration{}, usual: map[string]time.Duration{}, first: func(served string) bool { return r.servedIn(first, served) }}
	s.load = &load.Recorder{Every: every, Timeout: patience, Do: do, OnResult: s.saw}
	return s
}

func (s *system) saw(r load.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.row++; r.Err != nil || !s.first(r.Served) {
		s.row = 0
	}
}

// keeps says whether its connections are kept. A request that needs a new one takes several times as long.
func (s *system) keeps() bool { return s.name == KeptGET || s.name == KeptPOST }

func (s *system) home() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.row >= steadyRow
}

// bench is the rig with its clients.
type bench struct {
	*rig
	systems []*system
}

// ours are new connections through Causeway.
func (r *rig) ours(name string) *system {
	return r.newSystem(name, *every, (&client{site: r.site(consumer), port: egressPort, count: replicas}).request)
}

// kept are requests of one method on kept connections through Causeway.
func (r *rig) kept(name, method string) *system {
	return r.newSystem(name, 4**every, r.keptClient(method))
}

// newBench starts the clients of systems, and waits until the first region serves them.
func newBench(t *testing.T, r *rig, systems ...*system) *bench {
	t.Helper()
	b := &bench{rig: r, systems: systems}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, s := range b.systems {
		wg.Go(func() { s.load.Run(ctx) })
	}
	t.Cleanup(func() { cancel(); wg.Wait() })
	b.awaitHome(t)
	return b
}

// awaitHome waits until all clients are served by the first region.
func (b *bench) awaitHome(t *testing.T) {
	t.Helper()
	deadline := time.Now().Add(homeWithin)
	for _, s := range b.systems {
		for !s.home() {
			if time.Now().After(deadline) {
				all := s.load.Results()
				t.Fatalf("%s's clients are not served by %s after %s; the last answer was %+v", s.name, first, homeWithin, all[len(all)-1])
			}
			<-time.After(10 * time.Millisecond)
		}
	}
}

// calibrate learns what a good request takes at each region: twice the 99th percentile.
func (b *bench) calibrate(t *testing.T, lasts time.Duration) {
	t.Helper()
	for tries := 1; !b.measure(first, time.Now(), time.Now().Add(2*time.Second)); tries++ {
		if tries == 20 {
			t.Fatal("answers take no steady time: the machine is too busy to measure on")
		}
	}
	b.isolate(t, true)
	began := time.Now()
	<-time.After(lasts)
	b.isolate(t, false)
	b.measure(second, began.Add(lasts-2*time.Second), began.Add(lasts-time.Second))
	for _, s := range b.systems {
		if s.limit[first] == 0 || s.limit[second] == 0 {
			t.Fatalf("%s was not served by both regions: %v", s.name, s.limit)
		}
		t.Logf("%s: good requests take at most %s at %s, %s at %s", s.name, s.limit[first], first, s.limit[second], second)
	}
	b.awaitHome(t)
}

// measure says whether answers were steady. A limit that is learnt while everything starts would call any request good.
func (b *bench) measure(region string, from, to time.Time) (steady bool) {
	steady = true
	<-time.After(time.Until(to.Add(500 * time.Millisecond))) // the load is the measurement
	for _, s := range b.systems {
		var served []load.Result
		for _, r := range load.Between(s.load.Results(), from, to) {
			if b.servedIn(region, r.Served) {
				served = append(served, r)
			}
		}
		s.limit[region], s.usual[region] = 2*load.Quantile(served, 0.99), load.Quantile(served, 0.5)
		steady = steady && (s.limit[region] <= 3*s.usual[region] || s.keeps() || s.name == Busy)
	}
	return steady
}

// strike is how a fault is injected and taken back, and who serves meanwhile.
type strike struct {
	serves string
	begin  func(*testing.T, *bench)
	end    func(*testing.T, *bench)
}

// isolate cuts the first region's clusters off, or lets them back.
func (b *bench) isolate(t *testing.T, cut bool) {
	t.Helper()
	for _, c := range b.clusters(first) {
		must(t, b.world.WAN.Isolate(wan.Site(c), cut))
	}
}

// cut swallows what goes from one region to another, or lets it through.
func (b *bench) cut(t *testing.T, drop bool, directions ...wan.Direction) {
	t.Helper()
	for _, d := range directions {
		for _, from := range b.clusters(string(d.From)) {
			for _, to := range b.clusters(string(d.To)) {
				must(t, b.world.WAN.SetDrop(wan.Site(from), wan.Site(to), drop))
			}
		}
	}
}

var (
	there, back = wan.Direction{From: consumer, To: first}, wan.Direction{From: first, To: consumer}

	strikes = map[string]strike{
		// One of the two gateways of a cluster that serves is killed: its host refuses.
		"crash": {first, func(_ *testing.T, b *bench) {
			b.gateways[first][0].Kill()
			b.proxies[first][0].Kill()
		}, func(t *testing.T, b *bench) {
			b.gateways[first][0] = b.startGateway(t, first, 1)
			b.proxies[first][0] = b.startIngress(t, first, 1)
			b.awaitListening(t)
		}},
		// The way between the two regions swallows everything.
		"blackhole": {second,
			func(t *testing.T, b *bench) { b.cut(t, true, there, back) },
			func(t *testing.T, b *bench) { b.cut(t, false, there, back) }},
		// The region is gone for everybody.
		"region_loss": {second,
			func(t *testing.T, b *bench) { b.isolate(t, true) },
			func(t *testing.T, b *bench) { b.isolate(t, false) }},
		// Requests arrive, answers do not.
		"oneway": {second,
			func(t *testing.T, b *bench) { b.cut(t, true, back) },
			func(t *testing.T, b *bench) { b.cut(t, false, back) }},
	}
)

// awaitListening waits until what was killed serves again, and its peers know: a crash in
// the next run must not find one gateway alone.
func (b *bench) awaitListening(t *testing.T) {
	t.Helper()
	deadline := time.Now().Add(homeWithin)
	for _, port := range []int{gatewayPort, ingressPort} {
		for {
			conn, err := b.site(first).Dial(t.Context(), "tcp", at(b.site(first).GatewayAddr(1), port))
			if err == nil {
				_ = conn.Close()
				break
			}
			if time.Now().After(deadline) {
				t.Fatal(err)
			}
			<-time.After(20 * time.Millisecond)
		}
	}
	<-time.After(2 * time.Second) // back-offs of those who dial; checks of haproxy are no quicker
}

// between are the requests that were due in a time, all of them: those that hang are waited
// for.
func (s *system) between(t *testing.T, from, to time.Time) []load.Result {
	t.Helper()
	due := int(to.Sub(from) / s.load.Every)
	var all []load.Result
	if !polltest.Within(2*patience, func() bool { all = load.Between(s.load.Results(), from, to); return len(all) >= due }) {
		t.Fatalf("%s: %d of %d requests were made: the run is invalid", s.name, len(all), due)
	}
	return all
}

// run injects one fault, and returns what each system made of it, the way back included. It
// returns nothing if clients of one were not well before the fault: what follows is then the
// machine's doing.
func (b *bench) run(t *testing.T, name string, n int) (samples []Sample) {
	t.Helper()
	s, lasts := strikes[name], during
	long := n%*longer == 0 && slices.ContainsFunc(b.systems, func(s *system) bool { return s.name == Default })
	if long {
		lasts = duringLong
	}
	b.awaitHome(t)
	began := time.Now()
	<-time.After(before)
	fault := time.Now()
	s.begin(t, b)
	<-time.After(lasts)
	healed := time.Now()
	s.end(t, b)
	b.awaitHome(t)
	over := time.Now()
	for _, x := range b.systems {
		if x.name == Default && !long {
			continue
		}
		all := x.between(t, began, over)
		if !x.keeps() && !Well(load.Between(all, began, fault), fault, x.limit[first]) {
			t.Logf("%s %d does not count: clients of %s were not well before the fault", name, n, x.name)
			return nil
		}
		sample := Judge(load.Between(all, began, healed), fault, healed, x.limit[s.serves])
		sample.Failed += load.Failed(load.Between(all, healed, over)) // the way back counts
		sample.Stall = load.Stall(all, fault, healed, x.usual[s.serves])
		sample.Fault, sample.System, sample.Run = name, x.name, n
		samples = append(samples, sample)
	}
	return samples
}

// TestBenchFailover injects each fault so many times. The samples of each are kept in a file,
// after every run, and those of earlier runs stay: thirty runs may be made in several turns.
func TestBenchFailover(t *testing.T) {
	r := newRig(t, false)
	r.startProxies(t)
	proxy := func(name string, port int) *system {
		return r.newSystem(name, *every, (&client{site: r.site(consumer), port: port, count: 1}).request)
	}
	b := newBench(t, r, r.ours(Ours), proxy(Tuned, tunedPort), proxy(Default, defaultPort), r.kept(KeptGET, http.MethodGet), r.kept(KeptPOST, http.MethodPost))
	b.calibrate(t, duringLong)
	b.inject(t, Faults...)
}

// TestBenchOutbound does the same with a first region that only dials out.
func TestBenchOutbound(t *testing.T) {
	r := newRig(t, true)
	b := newBench(t, r, r.ours(Outbound))
	b.calibrate(t, 2*during)
	b.inject(t, "region_loss")
}

// TestBenchBusy injects the silent faults beside a busy loop on each core.
func TestBenchBusy(t *testing.T) {
	r := newRig(t, false)
	b := newBench(t, r, r.ours(Busy))
	b.busyLoops(t, runtime.NumCPU())
	b.calibrate(t, 2*during)
	b.inject(t, silent...)
}

func (b *bench) inject(t *testing.T, faults ...string) {
	began := time.Now()
	for _, name := range faults {
		t.Run(name, func(t *testing.T) {
			samples := kept(t, name)
			earlier := len(Of(samples, name, b.systems[0].name))
			for n := earlier; n < earlier+*runs && (*within == 0 || time.Since(began) < *within); {
				made := b.run(t, name, n)
				if len(made) > 0 {
					n++
				}
				for _, s := range made {
					samples = append(samples, s)
					t.Logf("%s %d: %s after %s (%t), a stall of %s, %d failed, %d cut, %d slow", s.Fault, s.Run, s.System, s.Recovery.Round(time.Millisecond), s.Recovered,
						s.Stall.Round(time.Millisecond), s.Failed, s.Cut, s.Slow)
				}
				keep(t, name+".csv", func(w io.Writer) error { return WriteCSV(w, samples) })
			}
		})
	}
}

// kept are the samples that out has of a fault.
func kept(t *testing.T, fault string) []Sample {
	t.Helper()
	if *out == "" {
		return nil
	}
	f, err := os.Open(filepath.Join(*out, "failover-"+fault+".csv"))
	if os.IsNotExist(err) {
		return nil
	}
	must(t, err)
	defer func() { _ = f.Close() }()
	samples, err := ReadCSV(f)
	must(t, err)
	return samples
}

func keep(t *testing.T, name string, write func(io.Writer) error) {
	t.Helper()
	if *out == "" {
		return
	}
	must(t, os.MkdirAll(*out, 0o755))
	f, err := os.Create(filepath.Join(*out, "failover-"+name))
	must(t, err)
	must(t, write(f))
	must(t, f.Close())
}

// TestFailoverFigures prints the figures of the samples that are kept, plots them, and fails
// where they are not what is wanted.
func TestFailoverFigures(t *testing.T) {
	if *out == "" {
		t.Skip("no -out")
	}
	var all []Sample
	for _, fault := range Faults {
		all = append(all, kept(t, fault)...)
	}
	figures := Summary(all)
	for _, f := range figures {
		fmt.Println(f)
	}
	keep(t, "plot.svg", func(w io.Writer) error { return Plot(w, all) })
	for _, text := range Missed(figures) {
		t.Error(text)
	}
}
