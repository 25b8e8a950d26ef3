package pace_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/pace"
)

func TestABusyKeyGetsItsShareAndDelaysNoOther(t *testing.T) {
	t.Parallel()
	l, began, written := pace.Limiter{Interval: 2 * time.Second, Burst: 60}, time.Now(), 0
	for now := began; now.Sub(began) < time.Hour; now = now.Add(200 * time.Millisecond) {
		if l.Allows("busy", now) {
			l.Count("busy", now)
			written++
		}
		if !l.Allows("other", now) {
			t.Fatal("another key has to wait")
		}
	}
	if written < 1800 || written > 1860 {
		t.Errorf("%d writes in an hour", written)
	}
}

func TestOnlyRestrictionsAndOrdersAreUrgent(t *testing.T) {
	t.Parallel()
	var was federation.Policy
	was.Targets, was.Residency.AllowedRegions = []federation.ServiceName{{Namespace: "shop", Name: "db"}}, []federation.Region{"a", "b"}
	for name, c := range map[string]struct {
		edit   func(*federation.Policy)
		urgent bool
	}{
		"another order of regions": {func(p *federation.Policy) { p.Regions = []federation.Region{"b"} }, false},
		"a looser residency":       {func(p *federation.Policy) { p.Residency = federation.Residency{} }, false},
		"a tighter residency":      {func(p *federation.Policy) { p.Residency.AllowedRegions = []federation.Region{"a"} }, true},
		"a residency's new target": {func(p *federation.Policy) { p.Targets = []federation.ServiceName{{Namespace: "shop", Name: "cart"}} }, true},
		"a fence":                  {func(p *federation.Policy) { p.Active.Cluster = "a" }, true},
		"a rollback":               {func(p *federation.Policy) { p.Undo = 1 }, true},
	} {
		is := was
		if c.edit(&is); pace.UrgentPolicy(&was, &is) != c.urgent {
			t.Errorf("%s: want urgent %t", name, c.urgent)
		}
	}
	byLabel := was
	byLabel.Scope, byLabel.Labels = federation.ScopeLabels, map[string]string{"pii": "yes"}
	for name, c := range map[string]struct {
		is     federation.Export
		urgent bool
	}{
		"pods":                        {federation.Export{Pods: make([]federation.PodSet, 1)}, false},
		"a residency":                 {federation.Export{Residency: was.Residency}, true},
		"a statement":                 {federation.Export{Fence: federation.Fence{State: federation.FenceClosed}}, true},
		"an audience":                 {federation.Export{Audience: &federation.Audience{}}, false}, // the exporter's gateways enforce it
		"a label of a residency rule": {federation.Export{Labels: map[string]string{"pii": "yes"}}, true},
		"another label":               {federation.Export{Labels: map[string]string{"synced-at": "12"}}, false},
	} {
		if pace.UrgentExport(&federation.Export{}, &c.is, []*federation.Policy{&byLabel}) != c.urgent {
			t.Errorf("an export's %s: want urgent %t", name, c.urgent)
		}
	}
}
