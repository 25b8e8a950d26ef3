package kept_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/decide/kept"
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

// step makes one random change in a cluster, and names it. A cluster that is down comes back before anything else changes in it.
// owners are the rules that are in force, by the documentation.
func (w *world) step(r *rand.Rand, name federation.ClusterName, owners map[federation.ClusterName][]access.Policy) (what string) {
	c := w.clusters[name]
	shares := func() bool { _, owner := owners[name]; return owner || c.Published || w.SharedBy(name).Lifted }
	switch n := r.IntN(7); {
	case c.down:
		c.down, what = false, "comes back"
	case n < 2:
		c.Access, what = somePolicies(r), "gets policies"
	case n < 4:
		if c.Published && len(c.Access) > 0 {
			delete(owners, name)
		}
		c.Access, what = nil, "deletes its policies"
	case n < 6 && c.Published:
		w.unexport(name)
		what = "stops to export"
	case n < 6:
		w.export(name)
		what = "exports"
	default:
		c.down, what = true, "is lost"
	}
	if len(c.Access) > 0 && shares() {
		owners[name] = c.Access
	}
	w.settle()
	w.wait(kept.DefaultDelay)
	return string(name) + " " + what
}

func (w *world) check(name federation.ClusterName, owners [][]access.Policy, history []string) {
	w.t.Helper()
	if own := w.clusters[name].Access; len(own) > 0 {
		owners = [][]access.Policy{own}
	}
	enforced := w.enforced(name)
	for _, from := range everySource() {
		want := !slices.ContainsFunc(owners, func(policies []access.Policy) bool { return !allows(policies, from) })
		if got := allows(enforced, from); got != want {
			w.t.Fatalf("%s serves %+v: %t, want %t, after %q", name, from, got, want, history)
		}
	}
}

// The last cluster exports throughout, so no rule ends for want of an export.
func TestEveryExporterServesExactlyTheCallersThatTheOwnersAllow(t *testing.T) {
	for seed := range uint64(100) {
		r, w := rand.New(rand.NewPCG(seed, 0)), newWorld(t, "d")
		history, owners := []string{fmt.Sprint("seed ", seed)}, map[federation.ClusterName][]access.Policy{}
		checkAll := func() {
			for name, c := range w.clusters {
				if c.Published && !c.down {
					w.check(name, slices.Collect(maps.Values(owners)), history)
				}
			}
		}
		for range 30 {
			history = append(history, w.step(r, members[r.IntN(len(members)-1)], owners))
			checkAll()
		}
		// A removal takes the values of the lost clusters out of the store.
		for name, c := range w.clusters {
			if c.down {
				w.erase(name)
			}
		}
		history = append(history, "the lost clusters are removed")
		w.settle()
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
		"too large":               {new(kept.Service).Next(&kept.Local{Cluster: "a", Published: true, Access: []access.Policy{large}})},
		"too many in combination": {{Cluster: "a", Policies: []access.Policy{byCluster}}, {Cluster: "c", Policies: []access.Policy{byCaller}}},
	} {
		inherited := (&kept.Service{Exports: announced, Shared: shared}).Inherited("b")
		if combined, complete := access.Combine(inherited); len(inherited) == 0 || complete || len(combined.Allow) > 0 {
			t.Errorf("%s: complete %t, with %d rules", name, complete, len(combined.Allow))
		}
	}
}

func TestLargeRulesAreCompactOnlyIfEveryMemberReadsThat(t *testing.T) {
	w := newWorld(t, "a", "b")
	w.allow("a", slices.Repeat(members[:1], 100)...)
	for _, level := range []federation.Level{federation.CurrentLevel, federation.MinLevel} {
		for name := range w.Members {
			w.Members[name] = federation.Member{Level: federation.CurrentLevel}
		}
		w.Members["d"] = federation.Member{Level: level}
		w.settle()
		if want := level > 10; w.SharedBy("a").Compact != want || w.SharedBy("b").Compact != want {
			t.Errorf("beside level %d, the values are not compact=%t", level, want)
		}
	}
}

func TestAnotherClustersCopyWidensNothing(t *testing.T) {
	copyOf := func(keeper, allowed federation.ClusterName) access.Shared {
		policies := []access.Policy{{Name: "p", Allow: []access.Rule{{Clusters: []federation.ClusterName{allowed}}}}}
		return access.Shared{Cluster: keeper, Kept: []access.Inherited{{Owners: members[:1], Policies: policies}}}
	}
	combined, _ := access.Combine((&kept.Service{Shared: []access.Shared{copyOf("b", "b"), copyOf("c", access.EveryCluster)}}).Inherited("d"))
	if policies := []access.Policy{combined}; !allows(policies, access.Source{Cluster: "b"}) || allows(policies, access.Source{Cluster: "c"}) {
		t.Errorf("got %+v, want only b", combined)
	}
}
