package latency

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// Interval is how often Observe is to be called.
	Interval = 2 * time.Second
	// Window is how far back percentiles look.
	Window = 5 * time.Minute
	// Step is the resolution of a pair's history.
	Step = 10 * time.Second
	// Retention is the length of a pair's history.
	Retention = time.Hour
	// MaxPairs is all pairs of 40 regions.
	MaxPairs = 1600
)

// Matrix is the past of all pairs of regions. The zero value has seen nothing.
type Matrix struct {
	series      map[pair]*series
	sampler     sampler
	regions     []string
	omitted     int
	first, last time.Duration // when Observe was called
}

// Observe takes one sample of every pair. now is the caller's monotonic clock.
func (m *Matrix) Observe(v *reconcile.View, now time.Duration) {
	if m.series == nil {
		m.series, m.first = map[pair]*series{}, now
	}
	m.last = now
	var own federation.Region
	regions := map[string]bool{}
	for _, member := range v.Members {
		regions[string(member.Region)] = true
		if member.Self {
			own = member.Region
		}
	}
	m.regions = slices.Sorted(maps.Keys(regions))

	current := m.sampler.samples(v)
	for p, s := range m.series {
		// A region that has fallen silent keeps its past for as long as it is a member.
		if current[p] == nil && regions[string(p.from)] && regions[string(p.to)] {
			current[p] = &sample{links: s.latest.Links, age: time.Duration(s.latest.AgeMS)*time.Millisecond + Interval}
		}
	}
	pairs := slices.SortedFunc(maps.Keys(current), func(a, b pair) int {
		return cmp.Or(cmp.Compare(a.rank(own), b.rank(own)), cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to))
	})
	m.omitted = max(0, len(pairs)-MaxPairs)
	next := make(map[pair]*series, len(m.series))
	for _, p := range pairs[:len(pairs)-m.omitted] {
		if next[p] = m.series[p]; next[p] == nil {
			next[p] = newSeries(p)
		}
		next[p].add(current[p], now)
	}
	m.series = next
}

// rank is lower for the pairs that are kept first.
func (p pair) rank(own federation.Region) int {
	if p.from == own || p.to == own {
		return 0
	}
	return 1
}

// Latency returns the matrix as of the last Observe, with the ages of now.
func (m *Matrix) Latency(now time.Duration) explain.Latency {
	out := explain.Latency{
		Regions: append([]string{}, m.regions...), Pairs: make([]explain.RegionPair, 0, len(m.series)),
		WindowMS: min(m.last-m.first, Window).Milliseconds(), Omitted: m.omitted,
	}
	for _, s := range m.series {
		p := s.latest
		p.AgeMS += (now - m.last).Milliseconds()
		out.Pairs = append(out.Pairs, p)
	}
	slices.SortFunc(out.Pairs, func(a, b explain.RegionPair) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	return out
}

// History returns the last hour of a pair. It has no points if the pair is not known.
func (m *Matrix) History(from, to federation.Region, now time.Duration) explain.LatencyHistory {
	out := explain.LatencyHistory{From: string(from), To: string(to), StepMS: Step.Milliseconds(), Points: []explain.LatencyPoint{}}
	s := m.series[pair{from, to}]
	if s == nil {
		return out
	}
	oldest := s.hour.newest - int64(len(s.hour.points)) + 1
	for i, p := range s.hour.points {
		age := now - time.Duration(oldest+int64(i))*Step
		out.Points = append(out.Points, explain.LatencyPoint{
			AgeMS: age.Milliseconds(), P50MS: rounded(p.p50), P99MS: rounded(p.p99), Loss: rounded(p.loss), Down: p.down,
		})
	}
	return out
}
