package telemetry

import (
	"cmp"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Service counts the requests to one imported port. It finds each series once, so that counting
// allocates nothing and looks up no labels. Safe for concurrent use.
type Service struct {
	requests *Requests
	port     federation.ServicePort
	label    string
	// targets is replaced, never changed, and only under the lock of requests. It is nil after Prune.
	targets atomic.Pointer[[]*target]
	bytes   *book[regionPair, *Bytes]
	open    *openCalls
}

// target holds the series of one port's requests of one protocol to one cluster.
type target struct {
	cluster  federation.ClusterName
	protocol callstats.Protocol
	regions  regionPair
	duration prometheus.Observer

	mu        sync.Mutex // guards all below
	totals    []outcomeCounter
	responses [len(statusClasses)]prometheus.Counter // nil until one is counted
	parts     [parts]prometheus.Observer             // the same
	recent    *ring[table.RequestStats]              // nil while the target is idle
	answers   answerHistory
	pairs     map[caller]*pairCount
}

type outcomeCounter struct {
	outcome outcome
	counter prometheus.Counter
}

type regionPair struct{ source, target federation.Region }

// The label values that stand in for a region.
const (
	noRegion      federation.Region = "none"    // no cluster was tried
	unknownRegion federation.Region = "unknown" // the table does not say
)

func regionsOf(t *table.Table, c federation.ClusterName) regionPair {
	own := cmp.Or(t.Region, t.Place.Region, unknownRegion)
	switch c {
	case "":
		return regionPair{own, noRegion}
	case t.Self:
		return regionPair{own, own}
	}
	return regionPair{own, cmp.Or(t.Peers[c].Region, unknownRegion)}
}

// maxTraceID is the length of a W3C trace ID. The client library panics on an exemplar that is too long.
const maxTraceID = 32

// Observe counts an ended call that was routed by the table t.
func (s *Service) Observe(t *table.Table, r callstats.Result) {
	to, v, now := s.target(t, r.Cluster, r.Protocol), r.Verdict(), s.requests.now()
	failed := v.End == callstats.Failure
	to.mu.Lock()
	total := s.total(to, outcomeOf(&r, &v))
	recent := to.slot(now)
	recent.Observe(r.Duration, failed)
	recent.ObserveStatus(r.Status)
	if failed {
		recent.Split.Calls[r.FailedBy]++
	}
	if r.Status >= http.StatusMultipleChoices || r.GRPCStatus != "" || failed {
		countOutcome(&recent.Outcomes, &r, &v)
	}
	if r.AccessDenied || v.End == callstats.Denied {
		recent.Denied++
	}
	to.countAnswer(now, &r, &v)
	if !r.Left {
		s.countPair(to, now, &r, &v)
	}
	to.mu.Unlock()

	total.Inc()
	if r.TraceID == "" || len(r.TraceID) > maxTraceID {
		to.duration.Observe(r.Duration.Seconds())
		return
	}
	to.duration.(prometheus.ExemplarObserver).ObserveWithExemplar(r.Duration.Seconds(), prometheus.Labels{"trace_id": r.TraceID})
}

// Responded counts the head of a cluster's HTTP response, or with status 0 that none has come.
func (s *Service) Responded(t *table.Table, c federation.ClusterName, p callstats.Protocol, status int) {
	to, class := s.target(t, c, p), status/100
	to.mu.Lock()
	defer to.mu.Unlock()
	if to.responses[class] == nil {
		to.responses[class] = s.requests.responses.WithLabelValues(s.requests.responseLimit.admit(s.label, string(c), statusClasses[class])...)
	}
	to.responses[class].Inc()
}

// total returns the counter of an outcome. The caller holds the target's lock.
func (s *Service) total(to *target, o outcome) prometheus.Counter {
	for i := range to.totals {
		if to.totals[i].outcome == o {
			return to.totals[i].counter
		}
	}
	counter := s.requests.total.WithLabelValues(s.requests.totalLimit.admit(
		s.label, string(to.regions.source), string(to.regions.target), string(to.protocol), o.code, o.grpcCode, string(o.result))...)
	to.totals = append(to.totals, outcomeCounter{o, counter})
	return counter
}

func (s *Service) all() []*target {
	if all := s.targets.Load(); all != nil {
		return *all
	}
	return nil
}

func (s *Service) find(c federation.ClusterName, p callstats.Protocol) *target {
	for _, to := range s.all() {
		if to.cluster == c && to.protocol == p {
			return to
		}
	}
	return nil
}

func (s *Service) target(t *table.Table, c federation.ClusterName, p callstats.Protocol) *target {
	if to := s.find(c, p); to != nil {
		return to
	}
	r := s.requests
	r.mu.Lock()
	defer r.mu.Unlock()
	current := r.current(s) // a connection may outlive its port's import
	if to := current.find(c, p); to != nil {
		return to
	}
	to := &target{cluster: c, protocol: p, regions: regionsOf(t, c)}
	to.duration = r.duration.WithLabelValues(r.durationLimit.admit(s.label, string(to.regions.source), string(to.regions.target), string(p))...)
	all := append(slices.Clone(current.all()), to)
	current.targets.Store(&all)
	return to
}

// forgetMoved drops the targets whose regions differ from the table's. The caller holds the lock of requests.
func (s *Service) forgetMoved(t *table.Table) {
	moved := func(to *target) bool { return to.regions != regionsOf(t, to.cluster) }
	if slices.ContainsFunc(s.all(), moved) {
		kept := slices.DeleteFunc(slices.Clone(s.all()), moved)
		s.targets.Store(&kept)
	}
}

// recent returns the requests of the last table.UseWindow by cluster; nil if there were none.
func (s *Service) recent(now time.Duration) (out map[federation.ClusterName]table.RequestStats) {
	for _, to := range s.all() {
		stats := to.sum(now)
		if stats == (table.RequestStats{}) {
			continue
		}
		if out == nil {
			out = map[federation.ClusterName]table.RequestStats{}
		}
		out[to.cluster] = out[to.cluster].Plus(stats)
	}
	return out
}

// slot returns the window's present counts. The caller holds the target's lock.
func (to *target) slot(now time.Duration) *table.RequestStats {
	if to.recent == nil {
		to.recent = new(ring[table.RequestStats])
	}
	return to.recent.turn(now)
}

// sum adds up the window, and frees it if it is empty.
func (to *target) sum(now time.Duration) (stats table.RequestStats) {
	to.mu.Lock()
	defer to.mu.Unlock()
	if to.recent == nil {
		return stats
	}
	to.recent.turn(now)
	for i := range to.recent.slots {
		stats = stats.Plus(to.recent.slots[i])
	}
	if stats == (table.RequestStats{}) {
		to.recent = nil
	}
	return stats
}
