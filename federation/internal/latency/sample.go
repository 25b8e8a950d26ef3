package latency

import (
	"math"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/internal/reconcile"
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

// samples groups a View's links by pair of regions.
func samples(v *reconcile.View) map[pair]*sample {
	members := make(map[federation.ClusterName]*reconcile.MemberView, len(v.Members))
	for i := range v.Members {
		members[v.Members[i].Name] = &v.Members[i]
	}
	out := map[pair]*sample{}
	for _, l := range v.Legs {
		from, to := members[l.From], members[l.To]
		if from == nil || to == nil {
			continue
		}
		p := pair{from.Region, to.Region}
		s := out[p]
		if s == nil {
			s = &sample{age: math.MaxInt64}
			out[p] = s
		}
		l.Age += v.LegsAge
		s.add(l, l.Age > staleAfter || from.Verdict.Kind.Dead())
	}
	return out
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
