package reconcile

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

func reported(links ...federation.Leg) func() []federation.Leg {
	return func() []federation.Leg { return links }
}

func TestPeersReportOnlyTheirOwnLinksToMembers(t *testing.T) {
	own := federation.Leg{From: "us-east", To: "us-west", Up: true, RTT: 66 * time.Millisecond}
	back := federation.Leg{From: "us-west", To: "us-east", Up: true, RTT: 68 * time.Millisecond}
	peers := Peers{Links: reported(back, federation.Leg{From: "us-east", To: "us-west", Down: true}, federation.Leg{From: "us-west", To: "nowhere", Up: true})}
	if d := cmp.Diff([]federation.Leg{own, back}, allLinks("us-east", stored().Members, []federation.Leg{own}, peers)); d != "" {
		t.Error(d)
	}
}

func TestEstimatesFillOnlyWhatNobodyMeasures(t *testing.T) {
	members := map[federation.ClusterName]federation.Member{"a": {}, "b": {}, "c": {}}
	own := []federation.Leg{{From: "a", To: "b", Up: true, RTT: 60 * time.Millisecond}, {From: "a", To: "c", Down: true}}
	told := []federation.Leg{{From: "b", To: "a", Up: true}} // it has not measured it yet
	estimate := func(from, _ federation.ClusterName) (time.Duration, bool) {
		return 50 * time.Millisecond, from != "c"
	}
	guess := func(from, to federation.ClusterName, up bool) federation.Leg {
		return federation.Leg{From: from, To: to, Up: up, RTT: 50 * time.Millisecond, Estimated: true}
	}
	want := []federation.Leg{own[0], own[1], guess("b", "a", true), guess("b", "c", false)}
	if d := cmp.Diff(want, allLinks("a", members, own, Peers{Links: reported(told...), Estimate: estimate})); d != "" {
		t.Error(d)
	}
}

func TestMatrixIsMadeAnewOnlyWhenItIsOld(t *testing.T) {
	var m matrix
	made := 0
	count := func() []federation.Leg { made++; return nil }
	for _, now := range []time.Duration{0, time.Second, matrixEvery - 1, matrixEvery, matrixEvery + time.Second} {
		m.refresh(now, 3, count)
	}
	if made != 2 {
		t.Errorf("it was made %d times, want 2", made)
	}
}

// fullMesh has n members, and the reports of their links to each other.
func fullMesh(n int) (members map[federation.ClusterName]federation.Member, told []federation.Leg) {
	members = map[federation.ClusterName]federation.Member{}
	for i := range n {
		members[federation.ClusterName(fmt.Sprintf("cluster-%03d", i))] = federation.Member{}
	}
	for from := range members {
		for to := range members {
			if from != to {
				told = append(told, federation.Leg{From: from, To: to, Up: true, RTT: time.Millisecond})
			}
		}
	}
	return members, told
}

func TestMatrixOfALargeFederationIsSortedAndAllocatedOnce(t *testing.T) {
	members, told := fullMesh(250)
	var links []federation.Leg
	allocations := testing.AllocsPerRun(10, func() { links = allLinks("outside", members, nil, Peers{Links: reported(told...)}) })
	if allocations > 30 {
		t.Errorf("%.0f allocations, want at most 30", allocations)
	}
	if !slices.Equal(links, slices.SortedFunc(slices.Values(told), compareLinks)) {
		t.Errorf("the %d links are not the %d reported ones in order", len(links), len(told))
	}
}

func BenchmarkMatrix(b *testing.B) {
	members, told := fullMesh(250)
	b.ReportAllocs()
	for b.Loop() {
		allLinks("outside", members, nil, Peers{Links: reported(told...)})
	}
}
