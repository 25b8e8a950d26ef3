//go:build bench

package balance

import (
	cli "flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"runtime/metrics"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// picks is for hack/bench-routing.sh, which counts the instructions of this many.
var picks = cli.Int("picks", 0, "picks that TestBenchPicks makes")

const (
	benchServices = 1000
	benchClusters = 12
)

func benchPort(i int) federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: fmt.Sprintf("s%04d", i)}, Port: 80}
}

// benchTable has 1,000 services in twelve clusters of ten endpoints, in three regions by
// weight and nine behind them.
func benchTable() *table.Table {
	t := &table.Table{Routes: map[federation.ServicePort]table.Route{}, Served: map[federation.ServicePort]table.Served{}}
	shares := [benchClusters]uint16{500, 300, 200}
	for i := range benchServices {
		r := table.Route{Port: benchPort(i)}
		for c := range benchClusters {
			r.Tiers = append(r.Tiers, table.Tier{Targets: []table.Target{{Cluster: federation.ClusterName(fmt.Sprintf("c%d", c)), Weight: 10, Share: shares[c]}}})
		}
		t.Routes[r.Port] = r
		endpoints := make([]string, benchClusters*10)
		for e := range endpoints {
			endpoints[e] = fmt.Sprintf("10.%d.%d.%d:8080", i/256, i%256, e)
		}
		t.Served[r.Port] = table.Served{Port: r.Port, Endpoints: endpoints}
	}
	return t
}

var sink *table.Target

func TestBenchPicks(*testing.T) {
	route := benchTable().Routes[benchPort(7)]
	for range *picks {
		sink = Pick(&route, rand.Uint64())
	}
}

func TestBenchPick(*testing.T) {
	route := benchTable().Routes[benchPort(7)]
	result := testing.Benchmark(func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			sink = Pick(&route, rand.Uint64())
		}
	})
	fmt.Printf("pick_ns %.1f ns\n", float64(result.T.Nanoseconds())/float64(result.N))
	fmt.Printf("pick_allocs %d count\n", result.AllocsPerOp())
}

// cpu is the processor time that this thread has used: a pick that the machine interrupts is
// not charged with it. It is asked for without the runtime's knowledge, which would let another
// of our threads in.
func cpu() time.Duration {
	var t unix.Timespec
	_, _, _ = unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_THREAD_CPUTIME_ID, uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}

// swaps is how often TestBenchSwap replaces the table, and as often does not.
const swaps = 40

// TestBenchSwap picks in eight goroutines while the table is replaced by others of 120,000
// endpoints, and in turns while as much is built and thrown away. A pick waits for no lock, so
// what a swap can cost it is its own processor time: cold caches. What a swap causes comes with
// each swap, and interrupts, which are charged to whom they meet, do not: so the figure is the
// slowest pick that nine of ten swaps have, and the slowest of all stands beside it.
//
// The collector's pauses are told apart: they come of the garbage, swapped in or not, and last
// until the last thread has stopped, which may be waiting for a core.
func TestBenchSwap(*testing.T) {
	p := startPickers()
	var stalls, pauses [2][]time.Duration
	for i := range 2 * swaps {
		kind := (i + i/2) % 2 // 0 swaps, 1 does not, and neither is always first
		before := gcPauses()
		tbl := benchTable()
		if kind == 0 {
			p.table.Store(tbl)
		}
		stalls[kind] = append(stalls[kind], p.slowest())
		runtime.KeepAlive(tbl)
		pauses[kind] = append(pauses[kind], gcPauses().since(before)...)
	}
	p.stop()
	for kind, name := range []string{"swap", "no_swap"} {
		for _, one := range []struct {
			what string
			all  []time.Duration
			part float64
		}{{"max_stall", stalls[kind], 0.9}, {"worst_pick", stalls[kind], 1}, {"gc_pause_p50", pauses[kind], 0.5}} {
			fmt.Printf("%s_%s_us %.1f us\n", name, one.what, float64(quantile(one.all, one.part).Nanoseconds())/1000)
		}
	}
}

func quantile(all []time.Duration, part float64) time.Duration {
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[min(len(all)-1, int(part*float64(len(all))))]
}

// pickers pick all the time.
type pickers struct {
	table atomic.Pointer[table.Table]
	// round counts the questions for the slowest pick; each picker answers each once.
	round   atomic.Int64
	answers chan time.Duration
	ended   sync.WaitGroup
}

// pickersCount and closeLook: how many there are, and how many picks of each answer a question.
const (
	pickersCount = 8
	closeLook    = 200
)

func startPickers() *pickers {
	p := &pickers{answers: make(chan time.Duration)}
	p.table.Store(benchTable())
	for g := range pickersCount {
		p.ended.Go(func() { p.pick(uint64(g)) })
	}
	return p
}

// slowest is the slowest of the next picks.
func (p *pickers) slowest() (worst time.Duration) {
	p.round.Add(1)
	for range pickersCount {
		worst = max(worst, <-p.answers)
	}
	return worst
}

func (p *pickers) stop() {
	p.round.Store(-1)
	p.ended.Wait()
}

func (p *pickers) pick(seed uint64) {
	runtime.LockOSThread()
	rng := rand.New(rand.NewPCG(seed, 1))
	ports := make([]federation.ServicePort, benchServices)
	for i := range ports {
		ports[i] = benchPort(i)
	}
	var answered int64
	for {
		asked := p.round.Load()
		if asked < 0 {
			return
		}
		worst := time.Duration(0)
		for range closeLook {
			port := ports[rng.IntN(len(ports))]
			began := cpu()
			route := p.table.Load().Routes[port]
			sink := Pick(&route, rng.Uint64())
			worst = max(worst, cpu()-began)
			runtime.KeepAlive(sink)
		}
		if asked != answered {
			p.answers <- worst
			answered = asked
		}
	}
}

// pausesSoFar is the runtime's histogram of the time for which collections stopped everything.
type pausesSoFar struct {
	counts  []uint64
	buckets []float64
}

func gcPauses() pausesSoFar {
	sample := []metrics.Sample{{Name: "/sched/pauses/total/gc:seconds"}}
	metrics.Read(sample)
	h := sample[0].Value.Float64Histogram()
	return pausesSoFar{slices.Clone(h.Counts), h.Buckets}
}

// since are the pauses after before, each as long as its bucket allows.
func (p pausesSoFar) since(before pausesSoFar) (out []time.Duration) {
	for i, n := range p.counts {
		for range n - before.counts[i] {
			out = append(out, time.Duration(p.buckets[i+1]*float64(time.Second)))
		}
	}
	return out
}
