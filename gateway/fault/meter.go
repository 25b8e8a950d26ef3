package fault

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Probed is what became of one connection of a measurement.
type Probed struct {
	// Cluster took it or, for a request, answered it; empty if nobody did.
	Cluster federation.ClusterName
	// Attempts are the gateways that were tried.
	Attempts int
	// End ends the connection, and may take a while; nil is that there is none.
	End func()
	Err error
}

// sample is a Probed with its times, on the gateway's monotonic clock.
type sample struct {
	Probed
	began, took time.Duration
}

// meter is one service port in one run: pure, it is told what happened when.
type meter struct {
	port                      federation.ServicePort
	was                       federation.ClusterName // its home before the fault
	samples                   []sample               // by their ends
	detected, decided, active time.Duration
	answers                   answerMeter
	checks                    []*standbyCheck
}

// maxSamples bounds what one meter keeps: MaxDrill at one probe in 50 ms, and its margins.
const maxSamples = 16_000

func (m *meter) add(s sample) {
	if len(m.samples) < maxSamples {
		m.samples = append(m.samples, s)
	}
}

// took counts the connections that were begun in [from, to), by the cluster that took them.
func (m *meter) took(from, to time.Duration) map[federation.ClusterName]int {
	out := map[federation.ClusterName]int{}
	for _, s := range m.samples {
		if s.Err == nil && s.began >= from && s.began < to {
			out[s.Cluster]++
		}
	}
	return out
}

// home is the cluster that took most of them.
func (m *meter) home(from, to time.Duration) federation.ClusterName {
	best, most := federation.ClusterName(""), 0
	for name, n := range m.took(from, to) {
		if n > most || n == most && name < best {
			best, most = name, n
		}
	}
	return best
}

// row is for how long every new connection must go straight to a living cluster for the
// service to be steady.
const row = time.Second

// never is later than everything.
const never = time.Duration(math.MaxInt64)

// since is a moment as the reading has it; 0 stays 0.
func since(at, began time.Duration) time.Duration {
	if at == 0 {
		return 0
	}
	return max(time.Millisecond, at-began)
}

// reading sums up a run so far.
func (m *meter) reading(r *run) federation.DrillReading {
	began, lifted := r.began, r.lifted
	if began == 0 {
		began = never
	}
	if lifted == 0 {
		lifted = never
	}
	out := federation.DrillReading{
		Drill: r.Drill, Run: r.Run, Service: m.port, Injected: r.began > 0, Lifted: r.lifted > 0,
		From: m.home(0, began), Before: make([]uint32, federation.DrillBuckets), During: make([]uint32, federation.DrillBuckets),
		Detected: since(m.detected, began), Decided: since(m.decided, began), Active: since(m.active, began),
	}
	var during []sample
	for _, s := range m.samples {
		switch {
		case s.began < began:
			// One that the fault has met on its way is neither before nor after it.
			if s.Err == nil {
				out.Before[bucket(s.took)]++
			} else if s.began+s.took < began {
				out.Failed++
			}
		case s.began < lifted && s.began+s.took > lifted && r.Fault.Kind == federation.FaultDelay && !r.AtPods && s.escapes(r):
			// Its answer may have arrived after the delay's end, and would flatter the result.
		case s.began < lifted:
			during = append(during, s)
		case s.Err != nil:
			out.FailbackFailed++
		}
	}
	if r.began > 0 {
		out.Failed = 0
		if r.AtPods && r.lifted == 0 {
			during = settled(during, requestTimeout(r.Order))
		}
		m.fault(&out, during, r)
	}
	if r.lifted > 0 {
		out.To = m.home(lifted-min(lifted-began, time.Second), lifted)
		out.Failback = m.failback(began, lifted)
	} else if r.began > 0 && len(during) > 0 {
		out.To = during[len(during)-1].Cluster
	}
	return out
}

// settled drops the newest samples, among which those that hang are still missing.
func settled(all []sample, timeout time.Duration) []sample {
	var now time.Duration
	for _, s := range all {
		now = max(now, s.began+s.took)
	}
	return slices.DeleteFunc(all, func(s sample) bool { return s.began > now-timeout })
}

// escapes says whether a probe went straight to a healthy cluster. A brownout may spare a call by chance.
func (s sample) escapes(r *run) bool {
	spared := r.Fault.Kind.Brownout() && slices.ContainsFunc(r.Cuts, func(c federation.Cut) bool { return c.Cluster == s.Cluster })
	return s.Err == nil && s.took <= r.Slow && s.Attempts <= 1 && !spared
}

// steadyFrom finds the first row in samples that are sorted by their beginnings. After a fault of pods or of a service one of
// its samples may miss: gateways go on testing a degraded cluster with single calls.
func steadyFrom(all []sample, r *run) (first int, found bool) {
	trials := 0
	if r.AtPods || len(r.Cuts) > 0 && r.Cuts[0].Service != (federation.ServiceName{}) && !r.Fault.Kind.Soft() {
		trials = 1
	}
	missed := 0 // in all[first:n+1]
	for n, s := range all {
		if !s.escapes(r) {
			missed++
		}
		for ; first <= n && (missed > trials || !all[first].escapes(r)); first++ {
			if !all[first].escapes(r) {
				missed--
			}
		}
		if first <= n && s.began-all[first].began >= row && n-first >= 2*missed { // a row may have only two probes
			return first, true
		}
	}
	return 0, false
}

// fault counts what was begun while the fault was there.
func (m *meter) fault(out *federation.DrillReading, during []sample, r *run) {
	slices.SortFunc(during, func(a, b sample) int { return cmp.Compare(a.began, b.began) })
	first := never
	for _, s := range during {
		out.Connections++
		switch {
		case s.Err != nil:
			out.Failed++
		case s.took > r.Slow:
			out.Slow++
		}
		if s.Err == nil {
			out.During[bucket(s.took)]++
			first = min(first, s.began+s.took)
		}
	}
	steady, found := steadyFrom(during, r)
	if found {
		out.Steady = since(during[steady].began, r.began)
	}
	if first != never {
		out.FirstSuccess = since(first, r.began)
	}
	switch {
	case out.Steady > 0:
		out.Latency = percentile(during[steady:], 99)
		out.Stall = max(time.Millisecond, slowest(during)-percentile(during[steady:], 50))
	case r.Fault.Kind.Soft():
		out.Latency = percentile(during, 99) // it may never be steady, and serve
	}
	if steady == 0 && out.Steady > 0 && during[0].began < r.began+portEvery+probeEvery {
		out.Steady = time.Millisecond // nobody has noticed anything; else nobody has looked before
	}
}

// failback is from the fault's end until all connections of a row went home again, and stayed. A
// service may have several homes: what took a tenth before the fault is one.
func (m *meter) failback(began, lifted time.Duration) time.Duration {
	before, all := m.took(0, began), 0
	for _, n := range before {
		all += n
	}
	at, last := time.Duration(0), time.Duration(0)
	for _, s := range m.samples {
		switch {
		case s.began < lifted:
		case s.Err != nil || before[s.Cluster] == 0 || 10*before[s.Cluster] < all:
			at = 0
		default:
			at, last = cmp.Or(at, s.began), max(last, s.began)
		}
	}
	if last-at < row {
		return 0
	}
	return since(at, lifted)
}

// bucket is the first whose bound, 1 ms doubled each time, is not exceeded.
func bucket(took time.Duration) int {
	n, bound := 0, time.Millisecond
	for took > bound && n < federation.DrillBuckets-1 {
		n, bound = n+1, 2*bound
	}
	return n
}

// slowest is the longest that a client has waited, of samples that are sorted by their beginnings. One that
// failed has waited until the next one was accepted that began after its failure.
func slowest(all []sample) (longest time.Duration) {
	good := slices.DeleteFunc(slices.Clone(all), func(s sample) bool { return s.Err != nil })
	for _, s := range all {
		end := s.began + s.took
		if s.Err != nil {
			if n, _ := slices.BinarySearchFunc(good, end, func(g sample, at time.Duration) int { return cmp.Compare(g.began, at) }); n < len(good) {
				end = good[n].began + good[n].took
			}
		}
		longest = max(longest, end-s.began)
	}
	return longest
}

func percentile(all []sample, percent int) time.Duration {
	var took []time.Duration
	for _, s := range all {
		if s.Err == nil {
			took = append(took, s.took)
		}
	}
	if len(took) == 0 {
		return 0
	}
	slices.Sort(took)
	return max(time.Microsecond, took[(percent*len(took)+99)/100-1])
}
