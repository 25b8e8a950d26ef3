package latency

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// staleAfter is the age from which a report no longer describes the present. A large federation's
// links are put together every 10 s.
const staleAfter = 30 * time.Second

// pair is a directed pair of regions.
type pair struct{ from, to federation.Region }

// sample is the links of one pair at one moment. Only links counts those whose report is stale.
type sample struct {
	links, current, up, down int
	// measured and estimated are round trips in milliseconds.
	measured, estimated []float32
	// jitter (ms) and loss are sums over measured.
	jitter, loss float64
	age          time.Duration
}

// cluster is what a sample depends on of a member.
type cluster struct {
	region federation.Region
	dead   bool
}

// sampler keeps the samples of a View's links, which the Views of several seconds share. Grouping and sorting
// the 62,000 links of a large federation is most of an observation's work.
type sampler struct {
	links    []federation.Leg
	clusters map[federation.ClusterName]cluster
	// byPair is right for a LegsAge between from and until, after which a link turns stale. Its ages lack LegsAge.
	byPair      map[pair]*sample
	from, until time.Duration
}

// samples groups a View's links by pair of regions.
func (s *sampler) samples(v *reconcile.View) map[pair]*sample {
	clusters := make(map[federation.ClusterName]cluster, len(v.Members))
	for _, m := range v.Members {
		clusters[m.Name] = cluster{m.Region, m.Verdict.Kind.Dead()}
	}
	sameLinks := len(v.Legs) > 0 && len(v.Legs) == len(s.links) && &v.Legs[0] == &s.links[0]
	if !sameLinks || v.LegsAge < s.from || v.LegsAge > s.until || !maps.Equal(clusters, s.clusters) {
		s.links, s.clusters = v.Legs, clusters
		s.group(v.LegsAge)
	}
	out := make(map[pair]*sample, len(s.byPair))
	for p, kept := range s.byPair {
		out[p] = new(*kept)
		out[p].age += v.LegsAge
	}
	return out
}

func (s *sampler) group(age time.Duration) {
	s.byPair, s.from, s.until = map[pair]*sample{}, age, math.MaxInt64
	for _, l := range s.links {
		from, fromMember := s.clusters[l.From]
		to, toMember := s.clusters[l.To]
		if !fromMember || !toMember {
			continue
		}
		p := pair{from.region, to.region}
		into := s.byPair[p]
		if into == nil {
			into = &sample{age: math.MaxInt64}
			s.byPair[p] = into
		}
		stale := l.Age+age > staleAfter || from.dead
		if into.add(l, stale); !stale {
			s.until = min(s.until, staleAfter-l.Age)
		}
	}
}

func (s *sample) add(l federation.Leg, stale bool) {
	s.links++
	s.age = min(s.age, l.Age)
	if stale {
		return
	}
	s.current++
	switch {
	case l.Down:
		s.down++
		return
	case l.Up:
		s.up++
	}
	switch {
	case l.Estimated:
		s.estimated = append(s.estimated, millis(l.RTT))
	case l.RTT > 0:
		s.measured = append(s.measured, millis(l.RTT))
		s.jitter, s.loss = s.jitter+float64(millis(l.Jitter)), s.loss+l.Loss
	}
}

func (s *sample) isDown() bool { return s.down > 0 && s.up == 0 }

func millis(d time.Duration) float32 { return float32(d.Microseconds()) / 1000 }

// percentile is the nearest-rank percentile of values, which it sorts; 0 if there are none.
func percentile(values []float32, percent int) float32 {
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[(len(values)*percent+99)/100-1]
}

// rounded keeps four decimals, so that JSON does not show the noise of a float32.
func rounded[F float32 | float64](v F) float64 { return math.Round(float64(v)*1e4) / 1e4 }
