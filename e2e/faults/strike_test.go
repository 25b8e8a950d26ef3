package faults

import (
	"context"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/e2e/wan"
)

// The load: a new connection every so often, from each cluster that is watched.
const (
	every    = 20 * time.Millisecond
	patience = 5 * time.Second // of one request
	steady   = time.Second     // of undisturbed traffic before and after
	inARow   = 50
	// strays is how many answers from elsewhere in a row are forgiven for each whole slack
	// beyond the first.
	strays = 2
	// passage is what a region of several clusters is given to lose its clients when their pods
	// are no longer ready: each says so for itself.
	passage = 1500 * time.Millisecond
	// lateBy is what a good request may take: two round trips of the longest way, and as much
	// again for the machine.
	lateBy = 600 * time.Millisecond
	// detourStall is a stall of the machine that can make a first choice late.
	detourStall = 100 * time.Millisecond
)

// replicas are a cluster's operators or gateways as of now.
func (s *stage) replicas(of map[string][]*testbed.Pod, cluster string) []*testbed.Pod {
	return slices.Clone(of[cluster])
}

// strike is a row of the matrix under way.
type strike struct {
	*stage
	t *testing.T
	scenario
	// fault is when it began; struckBy when it was complete, zero is at once.
	fault, struckBy time.Time
	loads           map[string]*load.Recorder // by cluster
	// unready are pods that were called not ready, for the history.
	unready map[string][]Span
	// fails are clusters whose pods were all called that.
	fails   map[string][]Span
	figures []string
}

// figure prints a line `name value unit`, and keeps it for the run's file.
func (x *strike) figure(name string, value float64, unit string) {
	line := fmt.Sprintf("faults_row%d_%s %s %s", x.row, name, strconv.FormatFloat(math.Round(value*1000)/1000, 'f', -1, 64), unit)
	fmt.Println(line)
	x.figures = append(x.figures, line)
}

func (x *strike) must(err error) {
	x.t.Helper()
	must(x.t, err)
}

// undo returns the end of a fault, for an inject to call when it is time. If the row ends before
// that, however it does, it is called then: later rows find the federation whole. So it is asked for
// before the fault begins.
func (x *strike) undo(end func()) func() {
	var once sync.Once // and no OnceFunc, which panics when end fails the test
	heal := func() { once.Do(end) }
	x.t.Cleanup(heal)
	return heal
}

// wayHome is how long clients may take to be back: a region that falls again soon after is trusted
// after twice the time, up to 160 s, and rows follow each other.
const wayHome = 4 * time.Minute

// distrusted is a way home that shows it. The consumer then gets new operators, which hold nothing
// against anybody: or most of a run would be spent in waiting.
const distrusted = 30 * time.Second

// play runs one scenario: steady load, the fault, what must be seen of it, its end, and
// steady load again; then it checks the histories.
func (s *stage) play(t *testing.T, sc scenario) {
	if err := s.awaitFirst(within(wayHome)); err != nil {
		t.Fatalf("before the fault: %v", err)
	}
	eventually(t, within(wayHome), s.notHome) // the last row's ramp
	s.offences()
	x := &strike{stage: s, t: t, scenario: sc, unready: map[string][]Span{}, fails: map[string][]Span{}}
	if sc.alone != nil {
		sc.alone(x)
		return
	}
	loads := map[string]*load.Recorder{}
	x.loads = loads
	ctx, cancel := context.WithCancel(s.ctx)
	var wg sync.WaitGroup
	defer func() { cancel(); wg.Wait() }()
	for _, name := range sc.watched() {
		r := &load.Recorder{Every: every, Timeout: within(patience), Do: s.clients[name].Request}
		loads[name] = r
		wg.Go(func() { r.Run(ctx) })
	}
	<-time.After(steady) // the load is the measurement, here and below
	x.fault = time.Now()
	said, began := &account{}, x.fault
	wg.Go(func() {
		said.follow(ctx, s.world.Clusters[consumer].Site, began, func() []*testbed.Pod { return s.replicas(s.Gateways, consumer) })
	})
	heal := x.undo(sc.inject(x))
	<-time.After(time.Until(x.fault.Add(sc.lasts)))
	if sc.seen != nil {
		sc.seen(x)
	}
	healed := time.Now()
	heal()
	if sc.healed != nil {
		sc.healed(x)
	}
	if err := s.awaitFirst(within(wayHome)); err != nil {
		t.Errorf("after the fault: %v", err)
	}
	eventually(t, within(wayHome), s.notHome)
	back := time.Since(healed)
	x.figure("back_after", back.Seconds(), "s")
	<-time.After(steady)
	cancel()
	wg.Wait()
	keep(t, fmt.Sprintf("row-%d-%s-targets.txt", sc.row, sc.name), said.write)
	for name, r := range loads {
		x.judge(name, r.Results(), healed)
	}
	for _, trouble := range s.offences() {
		t.Error(trouble)
	}
	s.policies(t)
	if back > within(distrusted) {
		x.rollOperators(consumer)
		eventually(t, within(30*time.Second), func() string { return x.finds(consumer, "") })
	}
}

// judge checks one cluster's clients.
func (x *strike) judge(cluster string, results []load.Result, healed time.Time) {
	x.t.Helper()
	if len(results) < 100 {
		x.t.Fatalf("only %d requests were made from %s: the run is invalid", len(results), cluster)
	}
	h := History{
		Consumer: cluster, Results: results, Fault: x.fault, Struck: x.struckBy, Healed: healed, Exporters: x.exporters(), Regions: x.regions,
		Unready: x.unready, Fails: x.fails, Slack: within(FreshWithin) - FreshWithin, Strays: int(strays * (*slack - 1)),
	}
	if x.parts && len(x.clusters(first)) > 1 {
		h.Passage = within(passage)
	}
	if h.Order = x.order; cluster != consumer {
		h.Order = append([]string{cluster}, x.beside...)
	}
	keep(x.t, fmt.Sprintf("row-%d-%s-%s.csv", x.row, x.name, cluster), func(f *os.File) error { return load.WriteCSV(f, x.fault, results) })
	for _, v := range h.Check() {
		// A gateway whose first choice answers late takes the next one, so a stall sends calls to other allowed places.
		detour := strings.HasPrefix(v, "I2:") || strings.HasPrefix(v, "I6:")
		if began := results[0].Scheduled; detour && x.meter.Stall(began) >= detourStall {
			x.meter.Missed(x.t, began, v)
		} else {
			x.t.Error(v)
		}
	}
	if cluster != consumer {
		return
	}
	x.figure("failed_new_connections", float64(len(h.Broken())), "connections")
	x.figure("open_connections_lost", float64(load.Failed(results)-len(h.Broken())), "connections")
	limit, late := within(x.pass), within(lateBy)
	if x.promised {
		limit, late = x.pass, lateBy
	}
	recovery, ok := load.Recovery(load.Between(results, x.fault, healed), x.fault, inARow, late)
	x.figure("recovery_ms", float64(recovery.Milliseconds()), "ms")
	if !ok || x.pass > 0 && recovery > limit {
		x.meter.Missed(x.t, x.fault, fmt.Sprintf("clients were well again after %s (%t), want at most %s", recovery, ok, limit))
	}
}

// seesVerdict waits until a cluster says that of another one, and prints after how long. A verdict
// may have its reason behind it.
func (x *strike) seesVerdict(from, of, verdict string, limit time.Duration) {
	x.t.Helper()
	var cause string
	eventually(x.t, within(limit), func() string {
		m := x.member(x.ctx, from, of)
		if !strings.HasPrefix(m.Verdict+" "+m.Reason, verdict) {
			return fmt.Sprintf("%s says of %s: %s, %s (%s), want %s", from, of, m.Verdict, m.Reason, m.Cause, verdict)
		}
		cause = m.Cause
		return ""
	})
	x.t.Logf("%s says of %s: %s, %q", from, of, verdict, cause)
}

// drop makes directions black holes, and heals them.
func (x *strike) drop(directions ...wan.Direction) (heal func()) {
	set := func(drop bool) {
		for _, d := range directions {
			x.must(x.world.WAN.SetDrop(d.From, d.To, drop))
		}
	}
	heal = x.undo(func() { set(false) })
	set(true)
	return heal
}

// cut makes clusters an island: they hear each other, and nobody else does.
func (x *strike) cut(clusters ...string) (heal func()) {
	var ways []wan.Direction
	for _, out := range append(slices.Collect(maps.Keys(x.regions)), string(testbed.StoreSite)) {
		for _, in := range clusters {
			if !slices.Contains(clusters, out) {
				ways = append(ways, wan.Direction{From: wan.Site(in), To: wan.Site(out)}, wan.Direction{From: wan.Site(out), To: wan.Site(in)})
			}
		}
	}
	return x.drop(ways...)
}

// replaceGateway deletes a gateway's pod and starts it anew.
func (x *strike) replaceGateway(cluster string, n int) {
	x.must(x.Gateways[cluster][n-1].Delete(x.ctx))
	x.must(x.StartGateway(x.ctx, x.world.Clusters[cluster], n))
}

// leader is a cluster's leading operator, with its number from 1.
func (x *strike) leader(cluster string) (*testbed.Pod, int) {
	x.t.Helper()
	var found *testbed.Pod
	eventually(x.t, within(30*time.Second), func() string {
		o, _, err := x.status(x.ctx, cluster)
		if err != nil {
			return err.Error()
		}
		found = o
		return ""
	})
	if found == nil {
		x.t.FailNow()
	}
	return found, 1 + slices.IndexFunc(x.Operators[cluster], func(p *testbed.Pod) bool { return p.Spec.Name == found.Spec.Name })
}
