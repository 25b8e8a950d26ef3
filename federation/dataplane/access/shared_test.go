package access_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

var (
	members = []federation.ClusterName{"a", "b", "c", "d"}
	regions = []federation.Region{"east", "west"}
	named   = []access.Caller{{Namespace: "shop"}, {Namespace: "shop", ServiceAccount: "web"}, {Namespace: "bank"}}
)

func some[T any](r *rand.Rand, all []T) (out []T) {
	for _, one := range all {
		if r.IntN(3) == 0 {
			out = append(out, one)
		}
	}
	return out
}

func somePolicies(r *rand.Rand) (out []access.Policy) {
	for i := range 1 + r.IntN(2) {
		p := access.Policy{Name: fmt.Sprint("p", i)}
		for range r.IntN(4) {
			p.Allow = append(p.Allow, access.Rule{Clusters: some(r, append(members[:4:4], access.EveryCluster)), Regions: some(r, regions), Callers: some(r, named)})
		}
		out = append(out, p)
	}
	return out
}

func everySource() (out []access.Source) {
	for i, cluster := range members {
		for _, caller := range []access.Caller{{}, {Namespace: "shop", ServiceAccount: "web"}, {Namespace: "shop", ServiceAccount: "job"}, {Namespace: "bank", ServiceAccount: "web"}} {
			out = append(out, access.Source{Cluster: cluster, Region: regions[i%2], Caller: caller})
		}
	}
	return out
}

// allows is the plain reading of policies, without an index. No policy allows everybody.
func allows(policies []access.Policy, from access.Source) bool {
	matches := func(r access.Rule) bool {
		return !r.Equal(access.Rule{}) &&
			(len(r.Clusters) == 0 || slices.Contains(r.Clusters, from.Cluster) || slices.Contains(r.Clusters, access.EveryCluster)) &&
			(len(r.Regions) == 0 || slices.Contains(r.Regions, from.Region)) &&
			(len(r.Callers) == 0 || slices.Contains(r.Callers, from.Caller) || slices.Contains(r.Callers, access.Caller{Namespace: from.Caller.Namespace}))
	}
	return len(policies) == 0 || slices.ContainsFunc(policies, func(p access.Policy) bool { return slices.ContainsFunc(p.Allow, matches) })
}

// world is the clusters' objects for one service, and what the store has of it. Operators keep nothing else, so a restart changes nothing.
type world struct {
	own      map[federation.ClusterName][]access.Policy
	exports  map[federation.ClusterName]bool
	lost     map[federation.ClusterName]bool
	store    access.Service
	restrict map[federation.ClusterName][]access.Policy // the owners' rules that are in force, by the documentation
}

// settle lets the operators that are up write, in any order, until none has anything to write.
func (w *world) settle(t *testing.T, r *rand.Rand) {
	for round, changed := 0, true; changed; round++ {
		if changed = false; round > 10 {
			t.Fatal("the operators never stop writing")
		}
		for _, i := range r.Perm(len(members)) {
			c := members[i]
			if w.lost[c] {
				continue
			}
			next := w.store.Next(c, w.own[c], w.exports[c])
			before := len(w.store.Exports)
			changed = changed || !next.Equal(w.store.SharedBy(c))
			w.erase(c)
			if !next.Empty() {
				w.store.Shared = append(w.store.Shared, next)
				slices.SortFunc(w.store.Shared, func(a, b access.Shared) int { return strings.Compare(string(a.Cluster), string(b.Cluster)) })
			}
			if w.exports[c] {
				w.store.Exports = append(w.store.Exports, federation.Export{Cluster: c, Audience: &federation.Audience{Shares: len(w.own[c]) > 0}})
			}
			changed = changed || len(w.store.Exports) != before
		}
	}
}

func (w *world) erase(c federation.ClusterName) {
	w.store.Shared = slices.DeleteFunc(w.store.Shared, func(s access.Shared) bool { return s.Cluster == c })
	w.store.Exports = slices.DeleteFunc(w.store.Exports, func(e federation.Export) bool { return e.Cluster == c })
}

// enforced are the policies that an exporter's gateways get.
func (w *world) enforced(c federation.ClusterName) []access.Policy {
	inherited := w.store.Inherited(c)
	if len(w.own[c]) > 0 || len(inherited) == 0 {
		return w.own[c]
	}
	combined, _ := access.Combine(inherited)
	return []access.Policy{combined}
}

// step makes one random change in a cluster, and names it. A cluster that is lost comes back before anything else changes in it.
func (w *world) step(r *rand.Rand, c federation.ClusterName) (what string) {
	switch n := r.IntN(7); {
	case w.lost[c]:
		w.lost[c], what = false, "comes back"
	case n < 2:
		w.own[c], what = somePolicies(r), "gets policies"
	case n < 4:
		w.own[c], what = nil, "deletes its policies"
	case n < 6:
		w.exports[c], what = !w.exports[c], "exports or stops to"
	default:
		w.lost[c], what = true, "is lost"
	}
	if _, owner := w.restrict[c]; len(w.own[c]) == 0 {
		delete(w.restrict, c)
	} else if owner || w.exports[c] || w.store.SharedBy(c).Lifted {
		w.restrict[c] = w.own[c]
	}
	return string(c) + " " + what
}

func (w *world) check(t *testing.T, c federation.ClusterName, history []string) {
	t.Helper()
	owners := slices.Collect(maps.Values(w.restrict))
	if len(w.own[c]) > 0 {
		owners = [][]access.Policy{w.own[c]}
	}
	enforced := w.enforced(c)
	for _, from := range everySource() {
		want := !slices.ContainsFunc(owners, func(policies []access.Policy) bool { return !allows(policies, from) })
		if got := allows(enforced, from); got != want {
			t.Fatalf("%s serves %+v: %t, want %t, after %q", c, from, got, want, history)
		}
	}
}

func TestEveryExporterServesExactlyTheCallersThatTheOwnersAllow(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		w := &world{
			own: map[federation.ClusterName][]access.Policy{}, restrict: map[federation.ClusterName][]access.Policy{},
			exports: map[federation.ClusterName]bool{}, lost: map[federation.ClusterName]bool{},
		}
		history := []string{fmt.Sprint("seed ", seed)}
		checkAll := func() {
			w.settle(t, r)
			for _, c := range members {
				if w.exports[c] && !w.lost[c] {
					w.check(t, c, history)
				}
			}
		}
		for range 30 {
			history = append(history, w.step(r, members[r.IntN(len(members))]))
			checkAll()
		}
		// A removal takes the values of the lost clusters out of the store.
		for _, c := range members {
			if w.lost[c] {
				w.erase(c)
			}
		}
		history = append(history, "the lost clusters are removed")
		checkAll()
	}
}

func TestRulesThatAreUnreadOrTooLargeCloseAStandby(t *testing.T) {
	announced := []federation.Export{{Cluster: "a", Audience: &federation.Audience{Shares: true}}}
	large := access.Policy{Name: "large"}
	for i := range 2000 {
		large.Allow = append(large.Allow, access.Rule{Callers: []access.Caller{{Namespace: fmt.Sprint("namespace-", i)}}})
	}
	var byCluster, byCaller access.Policy
	for i := range 40 {
		byCluster.Allow = append(byCluster.Allow, access.Rule{Clusters: []federation.ClusterName{federation.ClusterName(fmt.Sprint("c", i))}})
		byCaller.Allow = append(byCaller.Allow, large.Allow[i])
	}
	for name, shared := range map[string][]access.Shared{
		"unread":                  nil,
		"too large":               {access.Service{}.Next("a", []access.Policy{large}, true)},
		"too many in combination": {{Cluster: "a", Policies: []access.Policy{byCluster}}, {Cluster: "c", Policies: []access.Policy{byCaller}}},
	} {
		inherited := access.Service{Exports: announced, Shared: shared}.Inherited("b")
		if combined, complete := access.Combine(inherited); len(inherited) == 0 || complete || len(combined.Allow) > 0 {
			t.Errorf("%s: complete %t, with %d rules", name, complete, len(combined.Allow))
		}
	}
}

func TestAPolicyThatReturnsAfterItsExportHasGoneAppliesAgain(t *testing.T) {
	own := []access.Policy{{Name: "p"}}
	s := access.Service{Exports: []federation.Export{{Cluster: "b"}}, Shared: []access.Shared{{Cluster: "a", Policies: own}}}
	for _, policies := range [][]access.Policy{nil, own} {
		s.Shared[0] = s.Next("a", policies, false)
		if got := s.Inherited("b"); len(got) != len(policies) {
			t.Errorf("with the policies %v, the standby inherits %v", policies, got)
		}
	}
}

func TestAPolicyEndsTheCopyOfAClusterThatNoLongerExports(t *testing.T) {
	own := []access.Policy{{Name: "p"}}
	s := access.Service{Shared: []access.Shared{{Cluster: "c", Kept: []access.Inherited{{Owners: members[:1], Policies: own}}}}}
	if with, without := s.Next("c", own, false), s.Next("c", nil, false); !with.Empty() || without.Empty() {
		t.Errorf("it tells %+v with a policy, and %+v without", with, without)
	}
}

func TestAnotherClustersCopyWidensNothing(t *testing.T) {
	copyOf := func(keeper, allowed federation.ClusterName) access.Shared {
		policies := []access.Policy{{Name: "p", Allow: []access.Rule{{Clusters: []federation.ClusterName{allowed}}}}}
		return access.Shared{Cluster: keeper, Kept: []access.Inherited{{Owners: members[:1], Policies: policies}}}
	}
	combined, _ := access.Combine(access.Service{Shared: []access.Shared{copyOf("b", "b"), copyOf("c", access.EveryCluster)}}.Inherited("d"))
	if policies := []access.Policy{combined}; !allows(policies, access.Source{Cluster: "b"}) || allows(policies, access.Source{Cluster: "c"}) {
		t.Errorf("got %+v, want only b", combined)
	}
}
