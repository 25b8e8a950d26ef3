package picker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
)

func serviceOf(pods int) *service {
	s, endpoints := newService(), make([]string, pods)
	for i := range endpoints {
		endpoints[i] = fmt.Sprintf("10.0.0.%d:80", i)
	}
	s.update(&table.Served{Endpoints: endpoints})
	s.regroup()
	return s
}

// serve sends a request every 10 ms for a minute, and returns the pods that get hardly any in its second half.
func (s *service) serve(outcome func(pod int) (degraded.Outcome, time.Duration)) (left []int) {
	type ending struct {
		call    degraded.Call
		outcome degraded.Outcome
	}
	const step, steps = 10 * time.Millisecond, 6000
	got, ends := make([]int, len(s.pods)), map[int][]ending{}
	for i := range steps {
		now := time.Duration(i+1) * step
		for _, e := range ends[i] {
			e.call.End(now, e.outcome)
		}
		p, _ := s.pick(nil, now)
		n := slices.Index(s.pods, p)
		o, took := outcome(n)
		end := i + 1 + int(took/step)
		if ends[end] = append(ends[end], ending{p.health.Begin(now, degraded.Kind{}), o}); i >= steps/2 {
			got[n]++
		}
	}
	for n := range got {
		if got[n] < steps/100 {
			left = append(left, n)
		}
	}
	return left
}

func TestAPodIsLeftOnlyIfOthersDoBetter(t *testing.T) {
	for name, c := range map[string]struct {
		pods, ill int // the first ones
		outcome   degraded.Outcome
		took      time.Duration
		left      int
	}{
		"one fails":            {3, 1, degraded.Failed, 0, 1},
		"two fail":             {3, 2, degraded.Failed, 0, 2},
		"all fail":             {3, 3, degraded.Failed, 0, 0},
		"the only one fails":   {1, 1, degraded.Failed, 0, 0},
		"more than two thirds": {4, 3, degraded.Refused, 0, 2},
		"one hangs":            {3, 1, degraded.Abandoned, 3 * time.Second, 1},
		"one answers 429":      {3, 1, degraded.Throttled, 0, 1},
		"one answers 404":      {3, 1, degraded.NotFound, 0, 1},
		"all answer 429":       {3, 3, degraded.Throttled, 0, 0},
		"one is slow":          {3, 1, degraded.Served, 2 * time.Second, 1},
		"all are slow":         {3, 3, degraded.Served, 2 * time.Second, 0},
		"clients are at fault": {3, 1, degraded.Declined, 0, 0},
	} {
		left := serviceOf(c.pods).serve(func(pod int) (degraded.Outcome, time.Duration) {
			if pod < c.ill {
				return c.outcome, c.took
			}
			return degraded.Served, 0
		})
		if len(left) != c.left || slices.ContainsFunc(left, func(pod int) bool { return pod >= c.ill }) {
			t.Errorf("%s: %v are left, want %d of the ill ones", name, left, c.left)
		}
	}
}

func TestPickPrefersLessLoadAndAvoidsWhatHasFailed(t *testing.T) {
	s, now := serviceOf(4), time.Second
	s.pods[0].load = 5
	for range degraded.DefaultConfig().Streak {
		s.pods[1].health.Begin(time.Second, degraded.Kind{}).End(time.Second, degraded.Refused)
	}
	for range 100 {
		if got, another := s.pick([]uint32{s.pods[2].ID}, now); got != s.pods[3] || !another {
			t.Fatalf("%s, another: %t", got.Address, another)
		}
		if got, another := s.pick([]uint32{s.pods[0].ID, s.pods[2].ID, s.pods[3].ID}, now); got != s.pods[1] || another {
			t.Fatalf("%s, another: %t; want the one that has not failed the request", got.Address, another)
		}
	}
}

// The pods of one node or zone often have neighbouring addresses.
func TestTheNeighbourOfPodsThatAreSetAsideGetsOnlyItsShare(t *testing.T) {
	const aside, serving, each = 10, 20, 1000
	s := serviceOf(aside + serving)
	for _, p := range s.pods[:aside] {
		p.marks = rankFailing
	}
	s.regroup()
	picked, triedNext, listedFirst := map[string]int{}, map[string]int{}, map[string]int{}
	for range serving * each {
		p, _ := s.pick(nil, 0)
		picked[p.Address]++
		listedFirst[s.shortlist(p, endpoint.Request{}, false, nil, 0)[0]]++
		triedNext[s.dialOrder(p, nil, 0, true)[0][0]]++
	}
	for _, p := range s.pods {
		for _, got := range []int{picked[p.Address], triedNext[p.Address], listedFirst[p.Address]} {
			if p.marks != 0 && got > 0 || p.marks == 0 && (got < each*3/4 || got > each*5/4) {
				t.Errorf("%s (set aside: %t) got %d, and an even share is %d", p.Address, p.marks != 0, got, each)
			}
		}
	}
}
