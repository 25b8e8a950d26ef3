//go:build bench

package gatewaybench

import (
	"cmp"
	"errors"
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

var (
	overloadCPU        = flag.Int("overload-millicores", 0, "the CPU of the limited proxy in TestBenchOverload; 0 is each row's own")
	overloadHistory    = flag.Bool("overload-history", false, "whether TestBenchOverload prints the calls of each second")
	slowLinkReads      = flag.Float64("slow-link-reads", 200, "reads a second while TestBenchOverload slows a link down")
	overloadContenders = flag.String("overload-contenders", "causeway,haproxy,haproxy_queue", "who takes turns in TestBenchOverload; previous is allowed too")
)

// overloadRow is one row of the benchmark. Its zero value is HTTP/1.1 at twice the capacity of the caller's proxy.
type overloadRow struct {
	name     string
	protocol protocol
	// exporter limits the far proxy instead. With local there is no far one: the pods are in the caller's cluster.
	exporter, local bool
	// standby gives the services a second choice, which has CPU to spare: the caller's own cluster.
	standby bool
	times   float64 // the capacity
	// seconds is the overload's length; 0 is 15.
	seconds int
	// millicores is the limited proxy's CPU; 0 is 100.
	millicores int
	// tries is how often a client of the busy services makes a call that fails; 0 is once.
	tries int
	// far puts a link of 66 ms between the proxies. Their admin ports, with the profiles, are then out of reach.
	far bool
	// services share the load equally. With ranked, the first has the priority High and the others Low.
	services int
	ranked   bool
	// squeezed keeps the load at 70 %, and takes four fifths of the CPU away for 5 s instead.
	squeezed bool
	// crowded takes the CPU by a busy neighbour on the proxy's core, and not by a quota.
	crowded bool
	// alone leaves HAProxy out.
	alone bool
}

var overloads = []overloadRow{
	{name: "http"},
	{name: "http_mild", times: 1.3},
	{name: "http_exporter", exporter: true},
	{name: "tcp", protocol: overTCP},
	{name: "tcp_exporter", protocol: overTCP, exporter: true},
	{name: "squeeze", squeezed: true},
	{name: "http2", protocol: overHTTP2, alone: true},
	{name: "grpc", protocol: overGRPC, alone: true},
	{name: "grpc_exporter", protocol: overGRPC, exporter: true, alone: true},
	{name: "standby", exporter: true, standby: true, alone: true},
	{name: "local", local: true, alone: true},
	{name: "neighbour", crowded: true, alone: true},
	{name: "many", services: 20, alone: true},
	{name: "priority", services: 4, ranked: true, alone: true},
	{name: "triple", times: 3, alone: true},
	{name: "triple_http2", protocol: overHTTP2, times: 3, alone: true},
	{name: "triple_exporter", exporter: true, times: 3, alone: true},
	{name: "long_spike", seconds: 30, millicores: 20, far: true},
	{name: "storm_grpc", protocol: overGRPC, times: 10, tries: 3, millicores: 50},
	{name: "storm_exporter", exporter: true, times: 10, tries: 3, millicores: 20},
	{name: "storm_http", times: 10, tries: 3, millicores: 20, alone: true},
	{name: "storm_tcp", protocol: overTCP, times: 10, tries: 3, millicores: 20, alone: true},
	{name: "storm_grpc_exporter", protocol: overGRPC, exporter: true, times: 10, tries: 3, millicores: 20, alone: true},
}

func (o overloadRow) cpu() int { return cmp.Or(*overloadCPU, o.millicores, 100) }

// TestBenchOverload offers a proxy with little CPU half of its capacity for 4 s, more than all of it for 15 s, and then half
// again. Capacity is what 32 clients get that wait for each answer. A quiet service gets 20 POSTs a second meanwhile.
func TestBenchOverload(t *testing.T) {
	for _, o := range overloads {
		t.Run(o.name, func(t *testing.T) { compareUnderLoad(t, "overload_"+o.name, o.alone, o.play) })
	}
	for _, o := range []overloadRow{{name: "bursts", crowded: true}, {name: "bursts_exporter", exporter: true, alone: true}} {
		t.Run(o.name, func(t *testing.T) { compareUnderLoad(t, "overload_"+o.name, o.alone, o.playBursts) })
	}
	t.Run("slow_link", func(t *testing.T) { compareUnderLoad(t, "overload_slow_link", false, slowDownLink) })
	benchTransfers(t)
}

// figures are those of one run, by name and unit.
type figures map[[2]string]float64

func compareUnderLoad(t *testing.T, name string, alone bool, play func(*testing.T, contender) figures) {
	var contenders []contender
	for c := range strings.SplitSeq(*overloadContenders, ",") {
		if !alone || !strings.HasPrefix(c, string(plainHaproxy)) {
			contenders = append(contenders, contender(c))
		}
	}
	all := map[[2]string]costs{}
	freshTurns(t, contenders, func(t *testing.T, c contender) {
		for figure, value := range play(t, c) {
			if all[figure] == nil {
				all[figure] = costs{}
			}
			all[figure].add(&pair{name: string(c)}, value)
		}
	})
	for _, figure := range slices.SortedFunc(maps.Keys(all), func(a, b [2]string) int { return cmp.Compare(a[0], b[0]) }) {
		all[figure].print(name+"_"+figure[0], figure[1])
	}
}

// start returns the pair, the group of its limited proxy, and a caller for each service. The last one is the quiet service's.
func (o overloadRow) start(t *testing.T, c contender) (*pair, cpuGroup, []caller) {
	var w *world
	if o.far {
		w = newFarWorld(t)
	} else {
		w = newWorld(t, loopback, loopback)
	}
	w.env, w.endpoint = []string{"GOMAXPROCS=2", "GOMEMLIMIT=460MiB"}, w.webServer(o.protocol.version())
	exports := w.webExports(o.protocol, max(1, o.services)+1)
	if o.ranked {
		for i := range exports {
			exports[i].priority = federation.PriorityLow
		}
		exports[0].priority = federation.PriorityHigh
	}
	for i := range exports {
		exports[i].standby = o.standby
	}
	if o.crowded {
		w.west.core, w.east.core = "1", "0"
		stayOn(t, 0)
	}
	var p *pair
	if o.local {
		p = w.localGatewayOf(c, exports...)
	} else {
		p = w.carry(c, o.protocol, exports)
	}
	limited := p.egress
	if o.exporter {
		limited = p.receive
	}
	group := newCPUGroup(t, limited)
	if o.crowded {
		group.request(o.cpu())
		newCPUGroup(t, w.run(w.west, "sh", "-c", "while :; do :; done")).request(1000 - o.cpu())
	} else {
		group.limit(o.cpu())
	}
	var callers []caller
	for _, e := range exports[:len(exports)-1] {
		callers = append(callers, retrying(w.caller(o.protocol, e.egress, getRequest), o.tries))
	}
	return p, group, append(callers, w.caller(o.protocol, exports[len(exports)-1].egress, postRequest))
}

func (o overloadRow) capacity(call caller) float64 {
	clients := 32
	if o.far { // or the round trip would set the rate
		clients = 96
		closedLoop(call, 1, time.Second) // or haproxy would begin a handshake for each of them
	}
	closedLoop(call, clients, time.Second) // fills the pools
	return closedLoop(call, clients, 3*time.Second)
}

func (o overloadRow) play(t *testing.T, c contender) figures {
	p, group, callers := o.start(t, c)
	busy := callers[:len(callers)-1]
	capacity := o.capacity(func(deadline time.Time) callResult { return busy[rand.N(len(busy))](deadline) }) //nolint:gosec // a load
	from, until := 4, 4+cmp.Or(o.seconds, 15)
	end, usual, peak := until+9, 0.5, cmp.Or(o.times, 2)
	if o.squeezed {
		until, end, usual, peak = 9, 23, 0.7, 0.7
		time.AfterFunc(time.Duration(from)*time.Second, func() { group.limit(o.cpu() / 5) })
		time.AfterFunc(time.Duration(until)*time.Second, func() { group.limit(o.cpu()) })
	}
	histories := make([]history, len(callers))
	var loads sync.WaitGroup
	for i, call := range callers {
		loads.Go(func() {
			histories[i] = arrivals(call, end, func(second int) float64 {
				switch {
				case i == len(busy):
					return 20
				case second >= from && second < until:
					return peak * capacity / float64(len(busy))
				}
				return usual * capacity / float64(len(busy))
			})
		})
	}
	memory := 0
	for second := range end {
		if time.Sleep(time.Second); second == until-4 && !o.far {
			loads.Go(func() { profile(t, p) })
		}
		memory = max(memory, p.egress.rss(), p.receive.rss())
	}
	loads.Wait()
	all, quiet := sum(histories), histories[len(busy)]
	if *overloadHistory {
		t.Logf("succeeded, refused, timed out, cut and begun late in each second: %v; of the quiet service: %v", all, quiet)
	}
	if *overloadHistory && !o.far {
		(&world{t: t}).explain(p)
	}
	f := figures{
		{"capacity", "calls/s"}: capacity, {"goodput", "ratio"}: all[from:until].count(succeeded) / float64(until-from) / capacity,
		{"quiet_failed", "%"}: quiet[from:until].failed(), {"failed_before", "%"}: all[:from].failed(), {"recovery", "s"}: all[until:].recovery(),
		{"cut", "calls"}: all.count(cut), {"memory", "MiB"}: float64(memory) / 1024,
		{"least_goodput", "ratio"}: all[from:until].leastRate(3) / capacity, {"generator_late", "%"}: all[from:until].late(),
	}
	if o.standby {
		f[[2]string{"failed", "%"}] = all[from:until].failed()
	}
	if o.ranked {
		f[[2]string{"high_failed", "%"}] = histories[0][from:until].failed()
	}
	return f
}

// playBursts offers twice the capacity for 2 s. A burst follows every 2 s, and the bursts need a quarter of the capacity.
func (o overloadRow) playBursts(t *testing.T, c contender) figures {
	const overload, every, bursts = 2, 2, 8
	_, _, callers := o.start(t, c)
	capacity := o.capacity(callers[0])
	arrivals(callers[0], overload, func(int) float64 { return 2 * capacity })
	size := int(capacity * every / 4)
	h := callAt(callers[0], every*bursts, func(yield func(float64) bool) {
		for i := 0; i < bursts*size && yield(float64(1+i/size*every)); {
			i++
		}
	})
	if *overloadHistory {
		t.Logf("succeeded, refused, timed out, cut and begun late in each second: %v", h)
	}
	return figures{{"capacity", "calls/s"}: capacity, {"failed", "%"}: h.failed()}
}

// slowDownLink lengthens the round trip to a sole exporter from 66 ms to 1.2 s, under reads of one service and 20 POSTs a second to another.
func slowDownLink(t *testing.T, c contender) figures {
	const from, until, oneWay = 4, 19, 600 * time.Millisecond
	w, link := newLinkedWorld(t, roundTrip)
	w.endpoint = w.webServer(http1)
	exports := w.webExports(overHTTP1, 2)
	w.carry(c, overHTTP1, exports)
	var histories [2]history
	var loads sync.WaitGroup
	for i, request := range []string{getRequest, postRequest} {
		call := w.caller(overHTTP1, exports[i].egress, request)
		loads.Go(func() {
			histories[i] = arrivals(call, until, func(int) float64 { return []float64{*slowLinkReads, 20}[i] })
		})
	}
	time.Sleep(from * time.Second)
	if err := errors.Join(link.SetDelay("west", "east", oneWay), link.SetDelay("east", "west", oneWay)); err != nil {
		t.Error(err)
	}
	if loads.Wait(); *overloadHistory {
		t.Logf("succeeded, refused, timed out, cut and begun late in each second: %v", histories)
	}
	return figures{{"reads_failed", "%"}: histories[0][from:].failed(), {"posts_failed", "%"}: histories[1][from:].failed()}
}
