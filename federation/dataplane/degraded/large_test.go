package degraded

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"
)

// pods is a large group, of which only some get calls.
type pods struct {
	*Group
	called []*Target
	now    time.Duration
	random *rand.Rand
	ends   map[time.Duration][]func()
}

func newPods(called int) *pods {
	p := &pods{Group: NewGroup(DefaultConfig()), random: rand.New(rand.NewPCG(1, 2)), ends: map[time.Duration][]func(){}}
	p.Replicas = true
	for i := range 3000 {
		p.Add(strconv.Itoa(i))
	}
	p.called = slices.Clone(p.targets[len(p.targets)-called:])
	return p
}

// serve offers each called pod five calls a second. The first bad ones end theirs with an outcome, after a time.
func (p *pods) serve(span time.Duration, bad int, outcome Outcome, took time.Duration) {
	step := time.Second / 5 / time.Duration(len(p.called))
	for range span / step {
		p.now += step
		for _, end := range p.ends[p.now] {
			end()
		}
		delete(p.ends, p.now)
		i := p.random.IntN(len(p.called))
		if !p.called[i].Takes(p.now, Own, Kind{}, p.random.Float64()) {
			continue
		}
		call, o, at := p.called[i].Begin(p.now, Kind{}), Served, p.now+step
		if i < bad {
			o, at = outcome, at+took
		}
		if o != Refused {
			call.Accepted()
		}
		p.ends[at] = append(p.ends[at], func() { call.End(at, o) })
	}
}

func (p *pods) wantDegraded(t *testing.T, want []*Target) {
	t.Helper()
	got := slices.DeleteFunc(slices.Clone(p.targets), func(t *Target) bool { return !t.degraded() })
	if !slices.Equal(got, want) || p.degraded != len(want) {
		t.Fatalf("at %s, %d pods are degraded and %d counted, want %d", p.now, len(got), p.degraded, len(want))
	}
}

func TestAmongThousandsOfPodsTheBadOnesAreLeftAndReturn(t *testing.T) {
	for name, c := range map[string]struct {
		called, bad int
		outcome     Outcome
		took        time.Duration
	}{
		"a tenth fail":   {200, 20, Failed, 0},
		"a third fail":   {200, 66, Failed, 0},
		"a tenth refuse": {200, 20, Refused, 0},
		"a tenth hang":   {200, 20, Abandoned, 3 * time.Second},
		"two are slow":   {200, 2, Served, 2 * time.Second},
		"few have calls": {8, 2, Failed, 0},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPods(c.called)
			p.serve(20*time.Second, 0, Served, 0)
			p.serve(8*time.Second, c.bad, c.outcome, c.took)
			p.wantDegraded(t, p.called[:c.bad])
			if n := len(slices.Collect(p.called[0].class(false).others())); n == 0 || n > panelSize {
				t.Errorf("a pod is compared with %d others", n)
			}
			p.Remove(p.called[0])
			p.wantDegraded(t, p.called[1:c.bad])
			p.serve(2*time.Minute, 0, Served, 0)
			p.wantDegraded(t, nil)
		})
	}
}

func TestNoneOfManyPodsIsLeftIfAllFail(t *testing.T) {
	p := newPods(200)
	p.serve(20*time.Second, 0, Served, 0)
	p.serve(5*time.Second, 200, Failed, 0)
	p.wantDegraded(t, nil)
}
