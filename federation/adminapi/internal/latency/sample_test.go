package latency

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestKeptSamplesEqualNewOnes(t *testing.T) {
	age := rapid.Map(rapid.IntRange(0, 8), func(n int) time.Duration { return time.Duration(n) * 5 * time.Second })
	link := rapid.Custom(func(t *rapid.T) federation.Leg {
		l := up(rapid.IntRange(1, 100).Draw(t, "ms"))
		l.Age = age.Draw(t, "age")
		return l
	})
	rapid.Check(t, func(t *rapid.T) {
		var kept sampler
		v := &reconcile.View{Members: []reconcile.MemberView{member("a", "east"), member("b", "west")}}
		t.Repeat(map[string]func(*rapid.T){
			"links": func(t *rapid.T) { v.Legs = rapid.SliceOfN(link, 0, 3).Draw(t, "links") },
			"age":   func(t *rapid.T) { v.LegsAge = age.Draw(t, "age") },
			"region": func(t *rapid.T) {
				v.Members[1] = member("b", rapid.SampledFrom([]string{"east", "west"}).Draw(t, "region"))
			},
			"verdict": func(t *rapid.T) {
				v.Members[0].Verdict.Kind = rapid.SampledFrom([]federation.VerdictKind{federation.Reachable, federation.ClusterDown}).Draw(t, "verdict")
			},
			"": func(t *rapid.T) {
				if diff := cmp.Diff(new(sampler).samples(v), kept.samples(v), cmp.AllowUnexported(sample{})); diff != "" {
					t.Fatal(diff)
				}
			},
		})
	})
}

func TestTheSameLinksAreGroupedOnce(t *testing.T) {
	var s sampler
	v := &reconcile.View{Members: []reconcile.MemberView{member("a", "east"), member("b", "west")}, Legs: []federation.Leg{up(60)}}
	first := s.samples(v)[pair{"east", "west"}]
	v.LegsAge += Interval
	if next := s.samples(v)[pair{"east", "west"}]; &next.measured[0] != &first.measured[0] || next.age != Interval {
		t.Errorf("after %+v comes %+v, or a copy of the round trips", first, next)
	}
}
