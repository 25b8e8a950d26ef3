package fence_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/fence"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func open(c federation.ClusterName, promotion uint32) federation.Active {
	return federation.Active{Cluster: c, Lease: lease, Promotion: promotion}
}

func paused(c federation.ClusterName, promotion uint32) federation.Active {
	return federation.Active{Cluster: c, Lease: lease, Promotion: promotion, Paused: true}
}

func halted(c federation.ClusterName, promotion uint32) federation.Active {
	return federation.Active{Cluster: c, Lease: lease, Promotion: promotion, Paused: true, Halted: true}
}

// policy is an author's copy of the policy for db.
func policy(author federation.ClusterName, order uint64, a federation.Active) *federation.Policy {
	p := &federation.Policy{ID: federation.PolicyID{Origin: author, Namespace: db.Namespace, Name: "db"}, Order: order}
	p.Targets, p.Active = []federation.ServiceName{db}, a
	return p
}

func kept(author federation.ClusterName, order uint64, a federation.Active) *federation.Policy {
	p := policy(author, order, a)
	p.ID = federation.KeptFenceOf(author, db)
	return p
}

// having is a statement under promotion 2.
func having(f federation.Fence, lacks federation.FenceLack) federation.Fence {
	f.Promotion, f.Lacks = 2, lacks
	return f
}

// world has the healthy exporters a, b and c, of which a is open.
func world(policies ...*federation.Policy) *fence.World {
	w := &fence.World{
		Members:    map[federation.ClusterName]federation.Member{},
		Exports:    map[federation.ServiceName][]federation.Export{db: exports(held(1), closed(0), closed(0))},
		Locations:  map[federation.ClusterName]federation.Location{},
		Policies:   policies,
		Away:       func(federation.ClusterName) bool { return false },
		NoReadyPod: func(federation.ClusterName, federation.ServiceName) bool { return false },
	}
	for _, c := range []federation.ClusterName{"a", "b", "c"} {
		w.Members[c], w.Locations[c] = federation.Member{Name: c, InstanceID: "new"}, federation.Location{Region: federation.Region(c)}
	}
	return w
}

func TestAPauseUnderTheSameNumber(t *testing.T) {
	for name, c := range map[string]struct {
		own, other federation.Active
		halts      bool
		stale      string
	}{
		"in the open copy":              {own: open("b", 2), halts: true},
		"in one of two open copies":     {own: open("b", 2), other: open("b", 2), halts: true},
		"in a copy of a halted policy":  {other: halted("b", 2), halts: true},
		"before the opening":            {own: open("a", 1), other: paused("b", 2)},
		"in a copy that has not opened": {own: paused("b", 2), other: open("b", 2), stale: "from before it opened"},
		"in a copy that syncs late":     {own: open("a", 1), other: open("b", 2), stale: "from before it opened"},
		"in a new copy":                 {other: open("b", 2), stale: "from before it opened"},
	} {
		w, p := world(policy("a", 1, c.own), policy("b", 2, c.other)), policy("a", 1, paused("b", 2))
		w.Place(p)
		if stale := w.Stale(p); p.Active.Halted != c.halts || !strings.Contains(stale, c.stale) || (stale == "") != (c.stale == "") {
			t.Errorf("%s: halted %t, stale %q", name, p.Active.Halted, stale)
		}
	}
}

func TestAStaleSpecIsToldThePromotionInForce(t *testing.T) {
	for want, c := range map[string]struct{ inForce, spec federation.Active }{
		"promotion 2 of shop/db to b is in force, and this spec has the older promotion 1": {open("b", 2), open("a", 1)},
		"older promotion 1: put `active: {cluster: b, promotion: 2}`":                      {open("b", 2), open("b", 1)},
		"gives the same number to c": {paused("b", 2), open("c", 2)},
		"paused after it had opened: put `active: {cluster: b, promotion: 2, p": {halted("b", 2), open("b", 2)},
	} {
		if got := world(kept("b", 1, c.inForce)).Refuse(policy("a", 2, c.spec)); !got.Stale || !strings.Contains(got.Message, want) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
	w := world()
	w.Exports[db][1].Fence.Promotion = 4
	if got := w.Refuse(policy("a", 1, open("a", 3))); !got.Stale || !strings.Contains(got.Message, "promotion: 5") {
		t.Errorf("after the policy was lost: %+v", got)
	}
}

func TestAReplacedClusterOpensOnlyByANewAct(t *testing.T) {
	for name, c := range map[string]struct {
		was, spec federation.Active
		replaced  bool
	}{
		"the same manifest":  {open("a", 1), open("a", 1), true},
		"the end of a pause": {paused("a", 1), open("a", 1), true},
		"a higher number":    {open("a", 1), open("a", 2), false},
	} {
		was, p := policy("a", 1, c.was), policy("a", 1, c.spec)
		was.ActiveInstance = "old"
		w := world(was)
		if w.Place(p); p.Replaced(w.Members) != c.replaced {
			t.Errorf("%s: it is meant for the instance %q", name, p.ActiveInstance)
		}
	}
}

func TestAPromotionThatCouldNotServeIsRefused(t *testing.T) {
	pausedInB := func(w *fence.World, _ *federation.Policy) {
		w.Exports[db], w.Policies[0].Active = exports(closed(1), held(2), closed(0)), paused("b", 2)
	}
	onlyA := federation.Residency{AllowedRegions: []federation.Region{"a"}}
	for name, c := range map[string]struct {
		spec   federation.Active
		change func(*fence.World, *federation.Policy)
		want   string
	}{
		"its own residency": {open("c", 3), func(_ *fence.World, p *federation.Policy) { p.Residency = onlyA }, "does not let c serve shop/db"},
		"another policy's residency": {open("c", 3), func(w *fence.World, _ *federation.Policy) {
			w.Policies = append(w.Policies, policy("b", 2, federation.Active{}))
			w.Policies[1].Residency = onlyA
		}, "does not let c serve shop/db"},
		"an export's residency":     {open("c", 3), func(w *fence.World, _ *federation.Policy) { w.Exports[db][0].Residency = onlyA }, "does not let c serve shop/db"},
		"a residency that it lifts": {open("c", 3), func(w *fence.World, _ *federation.Policy) { w.Policies[0].Residency = onlyA }, ""},
		"no gateway":                {open("c", 3), func(w *fence.World, _ *federation.Policy) { w.Exports[db][2].Fence.Lacks = federation.LacksGateway }, "c has no gateway"},
		"no API server": {open("c", 3), func(w *fence.World, _ *federation.Policy) {
			w.Members["c"] = federation.Member{Name: "c", APIServerLost: true}
		}, "does not reach its API server"},
		"no writes": {open("c", 3), func(w *fence.World, _ *federation.Policy) {
			w.Members["c"] = federation.Member{Name: "c", APIServerLost: true, LeaseLost: true}
		}, "delays or refuses writes"},
		"no writes, after a loss": {open("c", 3), func(w *fence.World, _ *federation.Policy) {
			w.Members["c"] = federation.Member{Name: "c", APIServerLost: true, LeaseLost: true}
			w.Away = func(c federation.ClusterName) bool { return c == "a" }
		}, ""},
		"past a paused promotion":       {open("c", 3), pausedInB, "to change its target, promote c with --pause"},
		"a paused promotion's new goal": {paused("c", 3), pausedInB, ""},
	} {
		w, p := world(policy("a", 1, open("a", 1))), policy("a", 1, c.spec)
		c.change(w, p)
		if got := w.Refuse(p); !strings.Contains(got.Message, c.want) || (got.Message == "") != (c.want == "") || got.Promotion != (c.want != "") {
			t.Errorf("%s: got %+v, want %q", name, got, c.want)
		}
	}
}

// The store may lack the kept fence of a deleted policy, and may have a policy without its number.
func TestAnExporterWhosePolicyHasLostItsNumber(t *testing.T) {
	for name, c := range map[string]struct {
		active  federation.Active
		exports []federation.Export
		lifted  bool
		serves  bool
	}{
		"the policy is gone":           {exports: exports(having(held(2), ""), having(closed(1), ""))},
		"its export is applied again":  {exports: exports(federation.Fence{}, having(held(2), ""))},
		"the fence is lifted":          {exports: exports(federation.Fence{}, having(held(2), "")), lifted: true, serves: true},
		"it is the old primary":        {active: open("a", 1), exports: exports(having(closed(1), ""), having(held(2), "")), lifted: true},
		"its successor has not opened": {active: open("a", 0), exports: exports(having(held(1), federation.LacksLease), closed(0))},
		"it has served":                {active: open("a", 0), exports: exports(having(held(2), ""), having(closed(1), "")), serves: true},
	} {
		var e fence.Exporter
		in := fence.Inputs{Self: "a", Active: c.active, Exports: c.exports, Synced: true, Applied: true, Lifted: c.lifted}
		e.Step(in, time.Hour)
		if out := e.Step(in, 2*time.Hour); (!out.Fenced || out.Lease > 0) != c.serves || !c.serves && out.Statement != c.exports[0].Fence {
			t.Errorf("%s: %+v", name, out)
		}
	}
}

// deleted is what stays after an author's copy is deleted, and the kept fences that nothing needs are swept.
func deleted(policies []*federation.Policy, author federation.ClusterName) []*federation.Policy {
	at := slices.IndexFunc(policies, func(p *federation.Policy) bool { return p.ID == policy(author, 0, federation.Active{}).ID })
	writes, _ := (&fence.Stored{Policies: policies}).Delete(policies[at])
	out := slices.Delete(slices.Clone(policies), at, at+1)
	for _, p := range writes.Put {
		out = append(slices.DeleteFunc(out, func(o *federation.Policy) bool { return o.ID == p.ID }), &p)
	}
	slices.SortFunc(out, func(a, b *federation.Policy) int { return int(a.Order) - int(b.Order) })
	return slices.DeleteFunc(slices.Clone(out), func(p *federation.Policy) bool {
		_, is := p.ID.KeptFence()
		return is && !fence.Needed(p, out)
	})
}

// Copies that were stored without a number all open as 1.
func TestNoDeletionHandsAServiceToAStaleCopyWithTheSameNumber(t *testing.T) {
	fresh, stale, pausing := open("b", 1), open("a", 1), paused("b", 1)
	fresh.Unnumbered, stale.Unnumbered, pausing.Unnumbered = true, true, true
	for name, c := range map[string]struct {
		policies []*federation.Policy
		authors  []federation.ClusterName
		want     federation.ClusterName
	}{
		"the edited copy":                             {[]*federation.Policy{policy("x", 1, fresh), policy("y", 2, stale)}, []federation.ClusterName{"x"}, "b"},
		"both copies":                                 {[]*federation.Policy{policy("x", 1, fresh), policy("y", 2, stale)}, []federation.ClusterName{"x", "y"}, "b"},
		"none, in a paused promotion":                 {[]*federation.Policy{policy("x", 1, pausing), policy("y", 2, stale)}, nil, "b"},
		"none, beside a younger copy with the number": {[]*federation.Policy{policy("y", 1, stale), policy("x", 2, open("b", 1))}, nil, "b"},
		"the stale one of three":                      {[]*federation.Policy{policy("x", 1, fresh), policy("y", 2, stale), policy("z", 3, fresh)}, []federation.ClusterName{"y", "x"}, "b"},
		"the stale one, after a prune":                {[]*federation.Policy{kept("x", 1, fresh), policy("y", 2, stale), policy("x", 3, fresh)}, []federation.ClusterName{"y"}, "b"},
		"a second prune":                              {[]*federation.Policy{kept("x", 1, fresh), policy("y", 2, stale), policy("x", 3, fresh), policy("z", 4, stale)}, []federation.ClusterName{"x"}, "b"},
	} {
		for _, author := range c.authors {
			c.policies = deleted(c.policies, author)
		}
		var got federation.ClusterName
		if binds := routing.Rule(c.policies, db, nil).Active; binds != nil {
			got = binds.Active.Cluster
		}
		if got != c.want {
			t.Errorf("%s: the active cluster is %q, want %q", name, got, c.want)
		}
	}
}

func TestAnUnnumberedPolicyIsEditedWithoutOvertakingItsCopies(t *testing.T) {
	fresh, stale := open("b", 1), open("a", 1)
	fresh.Unnumbered, stale.Unnumbered = true, true
	w := world(policy("x", 1, fresh), policy("y", 2, stale))
	for _, c := range []struct {
		p        *federation.Policy
		accepted bool
	}{{policy("x", 1, open("b", 1)), true}, {policy("y", 2, open("a", 1)), false}, {policy("z", 3, open("a", 1)), false}, {policy("x", 1, open("a", 1)), false}} {
		w.Place(c.p)
		_, written := (&fence.Stored{Policies: w.Policies}).Put(c.p)
		if accepted := w.Stale(c.p) == "" && written; accepted != c.accepted || accepted && c.p.Active != fresh {
			t.Errorf("%s with %+v: accepted %t", c.p.ID, c.p.Active, accepted)
		}
	}
}
