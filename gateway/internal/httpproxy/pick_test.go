package httpproxy

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/degraded"
)

func serviceOf(pods int) *service {
	s, endpoints := newService(), make([]string, pods)
	for i := range endpoints {
		endpoints[i] = fmt.Sprintf("10.0.0.%d:80", i)
	}
	s.pods.Update(endpoints)
	return s
}

// serve sends a request every 10 ms for a minute, and returns the pods that get hardly any in its second half.
func (s *service) serve(outcome func(pod int) (degraded.Outcome, time.Duration)) (left []int) {
	type ending struct {
		call    degraded.Call
		outcome degraded.Outcome
	}
	const step, steps = 10 * time.Millisecond, 6000
	got, ends := make([]int, len(s.pods.All())), map[int][]ending{}
	for i := range steps {
		now := time.Duration(i+1) * step
		for _, e := range ends[i] {
			e.call.End(now, e.outcome)
		}
		p, _ := s.pick(nil, epoch.Add(now))
		n := slices.Index(s.pods.All(), p)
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
	s, now := serviceOf(4), epoch.Add(time.Second)
	s.pods.All()[0].load = 5
	for range degraded.DefaultConfig().Streak {
		s.pods.All()[1].health.Begin(time.Second, degraded.Kind{}).End(time.Second, degraded.Refused)
	}
	for range 100 {
		if got, another := s.pick([]uint32{s.pods.All()[2].id}, now); got != s.pods.All()[3] || !another {
			t.Fatalf("%s, another: %t", got.address, another)
		}
		if got, another := s.pick([]uint32{s.pods.All()[0].id, s.pods.All()[2].id, s.pods.All()[3].id}, now); got != s.pods.All()[1] || another {
			t.Fatalf("%s, another: %t; want the one that has not failed the request", got.address, another)
		}
	}
}

// The pods of one node or zone often have neighbouring addresses.
func TestTheNeighbourOfPodsThatAreSetAsideGetsOnlyItsShare(t *testing.T) {
	const aside, serving, each = 10, 20, 1000
	s := serviceOf(aside + serving)
	var addresses []string
	for _, p := range s.pods.All()[:aside] {
		addresses = append(addresses, p.address)
	}
	s.setAside(addresses)
	picked, triedNext := map[string]int{}, map[string]int{}
	for range serving * each {
		p, _ := s.pick(nil, epoch)
		picked[p.address]++
		triedNext[s.dialOrder(p, nil, epoch)[1]]++
	}
	for _, p := range s.pods.All() {
		for _, got := range []int{picked[p.address], triedNext[p.address]} {
			if p.aside && got > 0 || !p.aside && (got < each*3/4 || got > each*5/4) {
				t.Errorf("%s (set aside: %t) got %d, and an even share is %d", p.address, p.aside, got, each)
			}
		}
	}
}
