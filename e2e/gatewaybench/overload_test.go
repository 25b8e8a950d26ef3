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
	overloadCPU        = flag.Int("overload-millicores", 100, "the CPU of the limited proxy in TestBenchOverload")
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
}

// TestBenchOverload offers a proxy with little CPU half of its capacity for 4 s, more than all of it for 15 s, and then half
// again. Capacity is what 32 clients get that wait for each answer. A quiet service gets 20 POSTs a second meanwhile.
func TestBenchOverload(t *testing.T) {
	for _, o := range overloads {
		t.Run(o.name, func(t *testing.T) { compareUnderLoad(t, "overload_"+o.name, o.alone, o.play) })
	}
	t.Run("slow_link", func(t *testing.T) { compareUnderLoad(t, "overload_slow_link", false, slowDownLink) })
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
	w := newWorld(t, loopback, loopback)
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
		group.request(*overloadCPU)
		newCPUGroup(t, w.run(w.west, "sh", "-c", "while :; do :; done")).request(1000 - *overloadCPU)
	} else {
		group.limit(*overloadCPU)
	}
	var callers []caller
	for _, e := range exports[:len(exports)-1] {
		callers = append(callers, w.caller(o.protocol, e.egress, getRequest))
	}
	return p, group, append(callers, w.caller(o.protocol, exports[len(exports)-1].egress, postRequest))
}

func (o overloadRow) play(t *testing.T, c contender) figures {
	p, group, callers := o.start(t, c)
	busy := callers[:len(callers)-1]
	anyBusy := func() callResult { return busy[rand.N(len(busy))]() } //nolint:gosec // a load
	closedLoop(anyBusy, time.Second)                                  // fills the pools
	capacity := closedLoop(anyBusy, 3*time.Second)
	from, until, end, usual, peak := 4, 19, 28, 0.5, cmp.Or(o.times, 2)
	if o.squeezed {
		until, end, usual, peak = 9, 23, 0.7, 0.7
		time.AfterFunc(time.Duration(from)*time.Second, func() { group.limit(*overloadCPU / 5) })
		time.AfterFunc(time.Duration(until)*time.Second, func() { group.limit(*overloadCPU) })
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
		if time.Sleep(time.Second); second == until-4 {
			loads.Go(func() { profile(t, p)() })
		}
		memory = max(memory, p.egress.rss(), p.receive.rss())
	}
	loads.Wait()
	all, quiet := sum(histories), histories[len(busy)]
	if *overloadHistory {
		t.Logf("succeeded, refused, timed out and cut in each second: %v", all)
		(&world{t: t}).explain(p)
	}
	f := figures{
		{"capacity", "calls/s"}: capacity, {"goodput", "ratio"}: all[from:until].count(succeeded) / float64(until-from) / capacity,
		{"quiet_failed", "%"}: quiet[from:until].failed(), {"failed_before", "%"}: all[:from].failed(), {"recovery", "s"}: all[until:].recovery(),
		{"cut", "calls"}: all.count(cut), {"memory", "MiB"}: float64(memory) / 1024,
	}
	if o.standby {
		f[[2]string{"failed", "%"}] = all[from:until].failed()
	}
	if o.ranked {
		f[[2]string{"high_failed", "%"}] = histories[0][from:until].failed()
	}
	return f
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
		t.Logf("succeeded, refused, timed out and cut in each second: %v", histories)
	}
	return figures{{"reads_failed", "%"}: histories[0][from:].failed(), {"posts_failed", "%"}: histories[1][from:].failed()}
}
