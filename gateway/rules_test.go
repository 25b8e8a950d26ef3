package gateway_test

import (
	"fmt"
	rand "math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

// A rule keeps a service's callers from its pod. Only one gateway is told of it, so that no other covers for that one.
type rule struct {
	name  string
	paths []callPath // on which it applies; nil is all
	// One of these is set. ofParent applies only to calls that have a parent.
	ofRoute, ofParent func(*table.Route)
	ofExport          func(*table.Table, federation.ServicePort)
	// unrecorded says that no metric counts it by service.
	unrecorded bool
}

func allRules() (all []rule) {
	served := func(edit func(*table.Served)) func(*table.Table, federation.ServicePort) {
		return func(x *table.Table, p federation.ServicePort) { s := x.Served[p]; edit(&s); x.Served[p] = s }
	}
	guard := func(policy access.Policy) func(*table.Table, federation.ServicePort) {
		return func(x *table.Table, p federation.ServicePort) {
			x.Access[p.Service] = access.Compile([]access.Policy{policy}, false)
		}
	}
	residency := func(name string, r federation.Residency, paths ...callPath) {
		bound := []table.BoundResidency{{Policy: federation.PolicyID{Origin: "eu-west", Namespace: "shop", Name: "home"}, Residency: r}}
		bind := func(r *table.Route) { r.Residencies = bound }
		all = append(all, rule{name: name + " at the caller", paths: paths, ofRoute: bind}, rule{name: name + " of the parent", paths: paths, ofParent: bind},
			rule{name: name + " at the exporter", paths: paths, ofExport: served(func(s *table.Served) { s.Residencies = bound })})
	}
	residency("no caller's region", federation.Residency{DeniedRegions: []federation.Region{"eu-west"}})
	residency("no exporter's region", federation.Residency{DeniedRegions: []federation.Region{"us-east"}}, dialled, lent, relayed)
	residency("no relay's region", federation.Residency{DeniedRegions: []federation.Region{"us-west"}}, relayed)
	residency("maxPolicyAge", federation.Residency{MaxPolicyAge: time.Minute})
	return append(all,
		rule{name: "another active cluster", ofRoute: func(r *table.Route) { r.Fence = table.Fence{On: true, Active: "ap-south"} }},
		rule{name: "a closed fence", ofExport: served(func(s *table.Served) { s.Fence = table.Fence{On: true} })},
		rule{name: "a lapsed lease", ofExport: served(func(s *table.Served) { s.Fence = table.Fence{On: true, Lease: time.Second} })},
		rule{name: "access for nobody", ofExport: guard(access.Policy{Name: "closed"})},
		rule{name: "access for another caller", ofExport: guard(allowing(webCaller))},
		rule{name: "a withdrawn export", paths: []callPath{dialled, lent, relayed}, unrecorded: true, ofExport: func(x *table.Table, p federation.ServicePort) { delete(x.Served, p) }},
	)
}

func (w *ruledWorld) impose(t *testing.T, r rule, on []*ruledService) {
	t.Helper()
	n := w.caller
	if r.ofExport != nil {
		n = w.exporter
	}
	edited := func(route table.Route, edit func(*table.Route)) table.Route { edit(&route); return route }
	n.publish(t, func(x *table.Table) {
		x.Access = map[federation.ServiceName]*access.Rules{}
		for _, s := range on {
			switch {
			case r.ofExport != nil:
				r.ofExport(x, s.port)
			case r.ofParent != nil:
				x.Routes[s.parent] = edited(x.Routes[s.parent], r.ofParent)
			case s.by == byPod:
				x.PodRoutes[w.podPort(s)] = edited(x.PodRoutes[w.podPort(s)], r.ofRoute)
			default:
				x.Routes[s.port] = edited(x.Routes[s.port], r.ofRoute)
			}
		}
	})
}

// The property: a rule ends the open calls of its services, lets no new one reach their pods, and touches no other service.
func TestEveryRuleHoldsForEveryCall(t *testing.T) {
	t.Parallel()
	inParallel(t, []callPath{local, dialled, lent, relayed}, func(t *testing.T, path callPath) {
		w, all := newRuledWorld(t, path, func(c *gateway.Config) { c.ConnectionDrain = 200 * time.Millisecond }), allRules()
		for _, i := range rand.Perm(len(all)) {
			if r := all[i]; r.paths == nil || slices.Contains(r.paths, path) {
				t.Run(r.name, func(t *testing.T) { w.wantHeld(t, r) })
			}
		}
	})
}

func (w *ruledWorld) wantHeld(t *testing.T, r rule) {
	ruled := slices.DeleteFunc(w.export(t), func(s *ruledService) bool { return r.ofParent != nil && s.parent.Port == 0 })
	others := slices.DeleteFunc(w.export(t), func(s *ruledService) bool { return s.by == byMirror })[:3] // a copy ends by itself
	reach := func(all []*ruledService, calls int32) {
		for _, s := range all {
			s.call(t)
			await(t, "an allowed call of "+s.String(), func() bool { return s.arrived.Load() == calls })
		}
	}
	reach(slices.Concat(others, ruled), 1)

	w.impose(t, r, ruled)
	for _, s := range ruled {
		polltest.AwaitFor(t, 20*time.Second, "the end of an open call of "+s.String(), func() bool { return !w.isOpen(s) })
	}
	refusals := w.counted(t, "causeway_gateway_forbidden_total", refusalsTotal)
	for _, s := range ruled {
		if !r.unrecorded && refusals[s.port.String()]+refusals[s.parent.String()] == 0 {
			t.Errorf("an open call of %s has ended, but not by the rule", s)
		}
		s.call(t)
	}
	polltest.Eventually(t, time.Minute, func() string {
		calls, copies := w.counted(t, "causeway_gateway_requests_total"), w.counted(t, mirroredRequests)
		for _, s := range ruled {
			if n := max(calls[s.port.String()], copies[s.port.String()]); n < 2 && s.arrived.Load() == 1 {
				return fmt.Sprintf("%v of 2 calls of %s have a verdict", n, s)
			}
		}
		return ""
	})

	for _, s := range others {
		if !w.isOpen(s) {
			t.Errorf("another service's call of %s has ended", s)
		}
	}
	reach(others, 2)
	for _, s := range ruled {
		if s.arrived.Load() != 1 {
			t.Errorf("a new call of %s has reached the pod", s)
		}
	}
}
