package balance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// world is a route with everything that can speak for or against its targets.
type world struct {
	in    Input
	paths map[string]Path // by gateway address
	held  map[federation.ClusterName]bool
	seed  uint64
}

func anyWorld(t *rapid.T) world {
	w := world{paths: map[string]Path{}, held: map[federation.ClusterName]bool{}, seed: rapid.Uint64().Draw(t, "seed")}
	w.in = Input{Self: "c0", Peers: map[federation.ClusterName]table.Peer{}}
	n := 0
	for range rapid.IntRange(0, 3).Draw(t, "tiers") {
		var tier table.Tier
		for range rapid.IntRange(1, 3).Draw(t, "targets") {
			c := federation.ClusterName(fmt.Sprintf("c%d", n))
			n++
			tier.Targets = append(tier.Targets, table.Target{Cluster: c, Weight: uint32(rapid.IntRange(0, 5).Draw(t, "weight")), LastResort: rapid.Bool().Draw(t, "last resort")}) //nolint:gosec // small
			w.held[c] = rapid.Bool().Draw(t, "held")
			if c == w.in.Self {
				continue
			}
			peer := table.Peer{Cluster: c}
			for g := range rapid.IntRange(1, 3).Draw(t, "gateways") {
				address := fmt.Sprintf("%s-%d", c, g)
				peer.Gateways = append(peer.Gateways, federation.GatewayAddress{Instance: address, Address: address})
				w.paths[address] = Path{State: rapid.SampledFrom([]table.PathState{table.PathUp, table.PathDown, table.PathUnknown}).Draw(t, "state"),
					Draining: rapid.Bool().Draw(t, "draining"), InFlight: rapid.IntRange(0, 3).Draw(t, "in flight")}
			}
			w.in.Peers[c] = peer
		}
		w.in.Route.Tiers = append(w.in.Route.Tiers, tier)
	}
	return w
}

func (w world) order(first func(federation.ClusterName) bool) []Candidate {
	w.in.Path = func(_ federation.ClusterName, g federation.GatewayAddress) Path { return w.paths[g.Address] }
	w.in.Random = rand.New(rand.NewPCG(w.seed, 0)).Uint64N //nolint:gosec // no secret
	w.in.Takes = func(_ federation.ServicePort, c federation.ClusterName, _ degraded.Turn, _ degraded.Kind) bool {
		return first == nil || first(c)
	}
	return Order(w.in)
}

func key(c Candidate) string { return string(c.Cluster) + "/" + c.Gateway.Address }

// The invariants of the package comment, and docs/design/guarantees.md, row 28's rule: whatever is held back,
// never all targets are off.
func TestPropertyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := anyWorld(t)
		order := w.order(func(c federation.ClusterName) bool { return !w.held[c] })
		var got, want []string
		for _, c := range order {
			got = append(got, key(c))
		}
		tierOf, doubted := map[federation.ClusterName]int{}, map[federation.ClusterName]bool{}
		for i, tier := range w.in.Route.Tiers {
			for _, target := range tier.Targets {
				tierOf[target.Cluster], doubted[target.Cluster] = i, target.LastResort
				if target.Cluster == w.in.Self {
					want = append(want, string(target.Cluster)+"/")
				}
				for _, g := range w.in.Peers[target.Cluster].Gateways {
					want = append(want, string(target.Cluster)+"/"+g.Address)
				}
			}
		}
		slices.Sort(got)
		slices.Sort(want)
		if d := cmp.Diff(want, got); d != "" {
			t.Fatalf("not every gateway is a candidate once:\n%s", d)
		}
		rank := func(c Candidate) int {
			switch {
			case !c.Local && w.paths[c.Gateway.Address].State == table.PathDown:
				if doubted[c.Cluster] {
					return 4
				}
				return 3
			case doubted[c.Cluster]:
				return 2
			case w.held[c.Cluster]:
				return 1
			}
			return 0
		}
		for i := 1; i < len(order); i++ {
			a, b := order[i-1], order[i]
			if rank(a) > rank(b) || rank(a) == rank(b) && tierOf[a.Cluster] > tierOf[b.Cluster] {
				t.Fatalf("%s comes before %s", key(a), key(b))
			}
		}
		all := func(v bool) []Candidate { return w.order(func(federation.ClusterName) bool { return v }) }
		if d := cmp.Diff(all(true), all(false)); d != "" {
			t.Fatalf("all are held back, and the order is another one:\n%s", d)
		}
	})
}

func TestTargetsOfATierShareByWeight(t *testing.T) {
	in := Input{Self: "self", Peers: map[federation.ClusterName]table.Peer{}, Path: func(federation.ClusterName, federation.GatewayAddress) Path { return Path{State: table.PathUp} },
		Random: rand.New(rand.NewPCG(1, 1)).Uint64N} //nolint:gosec // no secret
	in.Route.Tiers = []table.Tier{{Targets: []table.Target{{Cluster: "a", Weight: 1}, {Cluster: "b", Weight: 3}}}}
	for _, c := range []federation.ClusterName{"a", "b"} {
		in.Peers[c] = table.Peer{Cluster: c, Gateways: []federation.GatewayAddress{{Instance: "gw", Address: string(c)}}}
	}
	first := map[federation.ClusterName]int{}
	for range 4000 {
		first[Order(in)[0].Cluster]++
	}
	if first["a"] < 850 || first["a"] > 1150 {
		t.Errorf("of 4000 clients %v went first to each, want a quarter and three", first)
	}
}

// Whoever is tried first is found without the others, and is the one that Order has: the same
// numbers at random make the same list.
func TestPropertyCandidatesAreThoseOfOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := anyWorld(t)
		left := whole
		for i := range w.in.Route.Tiers {
			for j := range w.in.Route.Tiers[i].Targets {
				share := rapid.IntRange(0, left).Draw(t, "share")
				w.in.Route.Tiers[i].Targets[j].Share = uint16(share) //nolint:gosec // at most a whole
				left -= share
			}
		}
		r := rapid.Uint64Range(0, 5000).Draw(t, "random")
		w.in.Path = func(_ federation.ClusterName, g federation.GatewayAddress) Path { return w.paths[g.Address] }
		w.in.Random = func(n uint64) uint64 { return r % n }
		w.in.Takes = func(_ federation.ServicePort, c federation.ClusterName, _ degraded.Turn, _ degraded.Kind) bool {
			return !w.held[c]
		}
		if d := cmp.Diff(Order(w.in), slices.Collect(Candidates(w.in))); d != "" {
			t.Fatalf("-Order +Candidates\n%s", d)
		}
	})
}

// What is left to chance is asked once, however the candidates are come by.
func TestWhoIsHeldBackHasNoSecondChance(t *testing.T) {
	in, asked := shared(1000, 0), 0
	in.Random = func(uint64) uint64 { return 0 }
	in.Takes = func(_ federation.ServicePort, c federation.ClusterName, turn degraded.Turn, _ degraded.Kind) bool {
		if c == "a" && turn == degraded.Own {
			asked++
		}
		return c == "b" || asked > 1 // another answer to a second question
	}
	if got := slices.Collect(Candidates(in)); asked != 1 || got[0].Cluster != "b" || len(got) != 2 {
		t.Errorf("asked %d times: %v", asked, got)
	}
}

func TestTheFirstChoiceAllocatesNothing(t *testing.T) {
	in := shared(600, 400)
	in.Random = rand.Uint64N
	in.Takes = func(federation.ServicePort, federation.ClusterName, degraded.Turn, degraded.Kind) bool { return true }
	var got Candidate
	if n := testing.AllocsPerRun(100, func() {
		for c := range Candidates(in) {
			got = c
			break
		}
	}); n != 0 || got.Cluster == "" {
		t.Errorf("%v allocations for %v", n, got)
	}
}
