package httpproxy

import (
	"fmt"
	"testing"
	"time"
)

func serviceOf(pods int) *service {
	s, endpoints := new(service), make([]string, pods)
	for i := range endpoints {
		endpoints[i] = fmt.Sprintf("10.0.0.%d:80", i)
	}
	s.update(endpoints)
	return s
}

func (s *service) ejected(now time.Time) (pods []int) {
	for i, p := range s.pods {
		if p.health.ejected(now) {
			pods = append(pods, i)
		}
	}
	return pods
}

func TestAPodIsEjectedOnlyForFailuresOfItsOwn(t *testing.T) {
	served, failed := Result{Served, 1}, Result{Failed, 1}
	for name, c := range map[string]struct {
		rounds [][]Result // the result of each pod
		want   string
	}{
		"one fails":              {[][]Result{{failed, served, served}}, "[0]"},
		"two fail":               {[][]Result{{failed, failed, served}}, "[0 1]"},
		"all fail":               {[][]Result{{failed, failed, failed}}, "[]"},
		"the only one fails":     {[][]Result{{failed}}, "[]"},
		"more than two thirds":   {[][]Result{{failed, failed, failed, served}}, "[0 1]"},
		"siblings fail at times": {[][]Result{{failed, failed, failed}, {failed, served, served}}, "[0]"},
		"a path fails at all":    {[][]Result{{{Failed, 2}, {Failed, 2}, {Failed, 2}}, {{}, served, served}}, "[]"},
		"clients give up":        {[][]Result{{{Unknown, 1}, served, served}}, "[]"},
	} {
		s, now := serviceOf(len(c.rounds[0])), time.Unix(1000, 0)
		for range 2 * ejectAfter {
			for _, round := range c.rounds {
				for i, r := range round {
					now = now.Add(time.Millisecond)
					s.note(s.pods[i], r, now)
				}
			}
		}
		if got := fmt.Sprint(s.ejected(now)); got != c.want {
			t.Errorf("%s: %s are ejected, want %s", name, got, c.want)
		}
	}
}

func TestAnEjectedPodIsTriedAgainLaterEachTime(t *testing.T) {
	s, now := serviceOf(2), time.Unix(1000, 0)
	for range ejectAfter - 1 {
		s.note(s.pods[0], Result{Failed, 1}, now)
	}
	s.note(s.pods[1], Result{Served, 1}, now)
	for _, seconds := range []time.Duration{5, 10, 20, 40, 40} {
		s.note(s.pods[0], Result{Failed, 1}, now)
		now = now.Add(seconds * time.Second)
		if before, after := s.ejected(now.Add(-1)), s.ejected(now); len(before) != 1 || len(after) != 0 {
			t.Fatalf("around %d s %v and %v are ejected", seconds, before, after)
		}
	}
}

func TestPickPrefersLessLoadAndAvoidsWhatHasFailed(t *testing.T) {
	s, now := serviceOf(4), time.Unix(1000, 0)
	s.pods[0].load, s.pods[1].health.ejectedUntil = 5, now.Add(time.Second)
	for range 100 {
		if got, another := s.pick([]uint32{s.pods[2].id}, now); got != s.pods[3] || !another {
			t.Fatalf("%s, another: %t", got.address, another)
		}
		if got, another := s.pick([]uint32{s.pods[0].id, s.pods[2].id, s.pods[3].id}, now); got != s.pods[1] || another {
			t.Fatalf("%s, another: %t; want the one that has not failed the request", got.address, another)
		}
	}
}
