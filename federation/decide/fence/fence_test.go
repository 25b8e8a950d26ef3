package fence_test

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/fence"
)

const lease = 10 * time.Second

var db = federation.ServiceName{Namespace: "shop", Name: "db"}

func held(term uint64) federation.Fence {
	return federation.Fence{State: federation.FenceHeld, Term: term, LastHeld: term, Lease: lease}
}

func claimed(term uint64) federation.Fence {
	return federation.Fence{State: federation.FenceClaimed, Term: term, Lease: lease}
}

func closed(term uint64) federation.Fence {
	return federation.Fence{State: federation.FenceClosed, Term: term, LastHeld: term}
}

// exports are those of the clusters a, b and so on.
func exports(statements ...federation.Fence) (out []federation.Export) {
	for i, s := range statements {
		out = append(out, federation.Export{Cluster: federation.ClusterName(rune('a' + i)), Service: db, Fence: s})
	}
	return out
}

func TestWhenTheActiveClusterOpens(t *testing.T) {
	const start, never = time.Hour, -1
	for name, c := range map[string]struct {
		before, now []federation.Export
		after       time.Duration
	}{
		"the first one stays open":            {nil, exports(federation.Fence{}, federation.Fence{}), 0},
		"a new leader goes on":                {nil, exports(held(2), held(1)), 0},
		"the old one has acknowledged":        {nil, exports(claimed(2), closed(1)), 0},
		"the old one is silent":               {nil, exports(claimed(2), held(1)), fence.Expiry(lease)},
		"a dead one is waited for only once":  {nil, exports(claimed(3), closed(2), held(1)), 0},
		"the old one has been removed":        {exports(closed(0), held(1)), exports(claimed(1)), fence.Expiry(lease)},
		"an exporter has never acknowledged":  {nil, exports(claimed(2), closed(1), federation.Fence{}), never},
		"another one has claimed in its term": {nil, exports(held(2), claimed(2)), never},
	} {
		t.Run(name, func(t *testing.T) {
			var e fence.Exporter
			in := fence.Inputs{Self: "a", Active: federation.Active{Cluster: "a", Lease: lease}, Exports: c.before, Synced: true, Applied: true}
			e.Step(in, start-time.Second)
			in.Exports = c.now
			got := time.Duration(never)
			for waited := time.Duration(0); waited < time.Minute && got == never; waited += 10 * time.Millisecond {
				if e.Step(in, start+waited).Lease > 0 {
					got = waited
				}
			}
			if got != c.after {
				t.Errorf("it opens after %s, want %s", got, c.after)
			}
		})
	}
}

func TestAFormerActiveClusterWaitsForASuccessorThatWasRemoved(t *testing.T) {
	var e fence.Exporter
	in := fence.Inputs{Self: "a", Active: federation.Active{Cluster: "b", Lease: lease}, Exports: exports(held(1), held(2)), Synced: true}
	e.Step(in, time.Hour)
	in.Active.Cluster, in.Exports = "a", exports(held(1))
	if e.Step(in, time.Hour).Lease > 0 || e.Step(in, time.Hour+fence.Expiry(lease)).Lease == 0 {
		t.Error("it does not open exactly when the other's lease has ended")
	}
}

func TestAFenceIsLiftedOnceItsStatementIsGone(t *testing.T) {
	var e fence.Exporter
	in := fence.Inputs{Self: "a", Exports: exports(closed(0), held(1)), Synced: true}
	if out := e.Step(in, time.Hour); out != (fence.Output{Fenced: true}) {
		t.Errorf("until the store has taken the statement back: %+v", out)
	}
	in.Exports[0].Fence = federation.Fence{}
	if out := e.Step(in, time.Hour); out.Fenced {
		t.Errorf("afterwards: %+v", out)
	}
}

func TestRefusals(t *testing.T) {
	version := func(a federation.Active) federation.PolicyVersion {
		return federation.PolicyVersion{Targets: []federation.ServiceName{db}, Rules: federation.Rules{Active: a}}
	}
	paused := func(w *fence.World) {
		w.Exports[db] = exports(closed(1), held(2), closed(0))
		w.Policies[0].Active = federation.Active{Cluster: "b", Paused: true, Promotion: 2}
	}
	for name, c := range map[string]struct {
		to     federation.ClusterName
		change []func(*fence.World)
		want   string
	}{
		"a standby":   {to: "b"},
		"unknown":     {to: "x", want: `no member is called "x"`},
		"no exporter": {to: "d", want: "d does not export shop/db"},
		"no ready pod": {"b", []func(*fence.World){func(w *fence.World) {
			w.NoReadyPod = func(federation.ClusterName, federation.ServiceName) bool { return true }
		}}, "no ready pod"},
		"two at once": {"c", []func(*fence.World){paused}, "the promotion of shop/db to b has not finished"},
		"back":        {"a", []func(*fence.World){paused}, ""},
		"past a dead one": {"c", []func(*fence.World){paused, func(w *fence.World) {
			w.Away = func(c federation.ClusterName) bool { return c == "b" }
		}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := fence.World{
				Members:    map[federation.ClusterName]federation.Member{},
				Exports:    map[federation.ServiceName][]federation.Export{db: exports(held(1), closed(0), closed(0))},
				Policies:   []*federation.Policy{{PolicyVersion: version(federation.Active{Cluster: "a", Promotion: 1})}},
				Away:       func(federation.ClusterName) bool { return false },
				NoReadyPod: func(federation.ClusterName, federation.ServiceName) bool { return false },
			}
			for _, m := range []federation.ClusterName{"a", "b", "c", "d"} {
				w.Members[m] = federation.Member{Name: m}
			}
			for _, change := range c.change {
				change(&w)
			}
			got := w.Refuse(&federation.Policy{PolicyVersion: version(federation.Active{Cluster: c.to, Promotion: 3})})
			if !strings.Contains(got.Message, c.want) || (got.Message == "") != (c.want == "") || got.Promotion != (c.want != "" && w.Policies != nil) {
				t.Errorf("got %+v, want %q", got, c.want)
			}
		})
	}
}
