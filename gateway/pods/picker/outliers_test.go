package picker

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// outliersAfter gives each of three pods eight calls, which end as call says.
func outliersAfter(call func(pod int) degraded.Ended) []table.Outlier {
	s, now := newService(), time.Minute
	s.update(&table.Served{Endpoints: []string{"10.0.0.1:80", "10.0.0.2:80", "10.0.0.3:80"}})
	for range latestCalls {
		for i, p := range s.pods {
			c := call(i)
			p.health.Begin(now, degraded.Kind{}).End(now+c.Took, c.Outcome)
			now += time.Second
		}
	}
	return s.findOutliers(now)
}

var quickAnswer = degraded.Ended{Outcome: degraded.Served, Took: 20 * time.Millisecond}

func TestOnlyAPodThatDiffersFromItsSiblingsIsAnOutlier(t *testing.T) {
	const trials = 1000
	for symptom, bad := range map[table.PodSymptom]degraded.Ended{
		table.PodIsSlow: {Outcome: degraded.Served, Took: 500 * time.Millisecond}, table.PodFails: {Outcome: degraded.Failed, Took: time.Millisecond},
		table.PodRefuses: {Outcome: degraded.Refused}, table.PodHangs: {Outcome: degraded.Abandoned, Took: 900 * time.Millisecond},
	} {
		either := func(isBad bool) degraded.Ended { return map[bool]degraded.Ended{true: bad, false: quickAnswer}[isBad] }
		if got := outliersAfter(func(pod int) degraded.Ended { return either(pod == 2) }); len(got) != 1 || got[0].Address != "10.0.0.3:80" || got[0].Symptom != symptom {
			t.Errorf("one pod with the symptom %d: got %+v", symptom, got)
		}
		random, singled := rand.New(rand.NewPCG(1, 1)), 0 //nolint:gosec // seeded
		for range trials {
			share := random.Float64()
			for _, o := range outliersAfter(func(int) degraded.Ended { return either(random.Float64() < share) }) {
				if !o.Avoided {
					singled++
				}
			}
		}
		if singled > trials/500 {
			t.Errorf("all pods share the symptom %d, and one is singled out %d times", symptom, singled)
		}
	}
}
