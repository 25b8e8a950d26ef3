package routing

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// With 10 % jitter on round trips that do not change, the region that is taken for the
// nearest is within 5 % of the nearest one, and it changes at most once after a minute.
func TestNearestRegionStandsJitter(t *testing.T) {
	truth := map[federation.ClusterName]time.Duration{"a": 64 * time.Millisecond, "b": 66 * time.Millisecond, "c": 70 * time.Millisecond, "d": 146 * time.Millisecond}
	in := Inputs{Self: "home", Members: map[federation.ClusterName]federation.Member{"home": {Region: "home"}}, Verdicts: map[federation.ClusterName]federation.Verdict{}}
	for c := range truth {
		in.Members[c] = federation.Member{Region: federation.Region(c)}
	}
	rng := rand.New(rand.NewPCG(1, 2)) //nolint:gosec // a test
	var far distances
	picks, good, switches, first := 0, 0, 0, federation.Region("")
	for now := time.Duration(0); now < 10*time.Minute; now += 500 * time.Millisecond {
		for c, rtt := range truth {
			in.Verdicts[c] = federation.Verdict{RTT: rtt + time.Duration(float64(rtt)*0.1*(2*rng.Float64()-1))}
		}
		far = far.measure(in, now)
		nearest := federation.Region("")
		for region, rank := range far.ranks(in.Members) {
			if region != "home" && (nearest == "" || rank < far.ranks(in.Members)[nearest]) {
				nearest = region
			}
		}
		if now > time.Minute && nearest != first {
			switches++
		}
		first = nearest
		picks++
		if truth[federation.ClusterName(nearest)] <= 64*time.Millisecond*105/100 {
			good++
		}
	}
	if good*100 < picks*99 || switches > 1 {
		t.Errorf("%d of %d picks were near enough, %d switches", good, picks, switches)
	}
}

// Two regions are about equally far: that one becomes a little nearer moves nothing.
func TestRegionsChangePlacesOnlyByTheMargin(t *testing.T) {
	in := Inputs{Members: map[federation.ClusterName]federation.Member{"a": {Region: "a"}, "b": {Region: "b"}}}
	var far distances
	now := time.Duration(0)
	nearest := func(a, b time.Duration) federation.Region {
		in.Verdicts = map[federation.ClusterName]federation.Verdict{"a": {RTT: a * time.Millisecond / 10}, "b": {RTT: b * time.Millisecond / 10}}
		for end := now + 5*time.Minute; now < end; now += time.Second {
			far = far.measure(in, now)
		}
		if ranks := far.ranks(in.Members); ranks["b"] < ranks["a"] {
			return "b"
		}
		return "a"
	}
	for _, step := range []struct {
		a, b time.Duration
		want federation.Region
	}{{1000, 1019, "a"}, {1021, 1019, "a"}, {1050, 1019, "a"}, {1080, 1019, "b"}, {1000, 1019, "b"}, {1000, 1060, "a"}} {
		if got := nearest(step.a, step.b); got != step.want {
			t.Errorf("a is %d and b %d tenths of a millisecond away: the nearest is %s, want %s", step.a, step.b, got, step.want)
		}
	}
}

func TestAnotherWayIsFollowedWithinSeconds(t *testing.T) {
	d := distance{}
	for now := time.Duration(0); now < time.Minute; now += 500 * time.Millisecond {
		d = d.take(60*time.Millisecond, now)
	}
	for now := time.Minute; now < time.Minute+5*time.Second; now += 500 * time.Millisecond {
		d = d.take(140*time.Millisecond, now)
	}
	if d.held < 120*time.Millisecond {
		t.Errorf("5 s after the way became longer it is held to be %s", d.held)
	}
}
