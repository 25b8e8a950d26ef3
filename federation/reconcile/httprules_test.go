package reconcile

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func readPort() federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout-read"}, Port: 80}
}

// routeToRead gives checkout one rule, which has checkout-read as its backend and as a mirror at both levels.
func routeToRead(epoch uint64) *HTTPRules {
	mirror := httprule.Filters{Mirrors: []httprule.Mirror{{Port: readPort(), Numerator: 1, Denominator: 1}}}
	return &HTTPRules{Epoch: epoch, ByPort: map[federation.ServicePort][]httprule.Rule{
		port: {{Name: "HTTPRoute/r/0", Filters: mirror, Backends: []httprule.Backend{{Port: readPort(), Weight: 1, Filters: mirror}}}},
	}}
}

// exportBoth has us-west export checkout-read too, after edit has changed one export of each service.
func (r *rig) exportBoth(edit func(parent, backend *federation.Export)) {
	s := stored()
	backend := s.Exports[checkout][1]
	backend.Service = readPort().Service
	edit(&s.Exports[checkout][1], &backend)
	s.Exports[backend.Service] = []federation.Export{backend}
	r.in.Local.Egress = map[federation.ServicePort]routing.EgressPort{port: {Port: 20000, AppProtocol: "http"}, readPort(): {Port: 20001, AppProtocol: "http"}}
	r.store(s)
}

func firstRule(t *testing.T, out Output) (rule httprule.Rule, mirrors int) {
	t.Helper()
	if out.Table == nil || len(out.Table.Routes[port].HTTPRules) == 0 {
		t.Fatalf("no table with rules was published: %+v", out.Table)
	}
	rule = out.Table.Routes[port].HTTPRules[0]
	return rule, len(rule.Filters.Mirrors) + len(rule.Backends[0].Filters.Mirrors)
}

func TestNoLeaderTermPublishesATableBeforeItHasReadTheRoutes(t *testing.T) {
	r := ready()
	r.in.Local.HTTPRules = &HTTPRules{}
	for range 2 { // the first term, and one that still has the rules of the first
		r.now += 2 * r.cfg.LoadTimeout
		if out := r.step(); out.Table != nil || out.View.HTTPRouting.Rules != nil {
			t.Fatalf("epoch %d: table %v, routing %v", r.in.Epoch, out.Table, out.View.HTTPRouting)
		}
		r.in.Local.HTTPRules = routeToRead(r.in.Epoch)
		out := r.step()
		if rule, _ := firstRule(t, out); !strings.Contains(rule.Backends[0].Invalid, "not imported") || !out.View.HTTPRouting.Follows(routeToRead(r.in.Epoch)) {
			t.Errorf("epoch %d: the first table has %+v", r.in.Epoch, rule)
		}
		if r.step().Table != nil {
			t.Error("the same rules made another table")
		}
		r.in.Epoch++
	}
}

func TestTheTableThatTightensAParentRefusesItsWeakerBackends(t *testing.T) {
	r, inUS := ready(), federation.Residency{AllowedJurisdictions: []federation.Jurisdiction{"US"}}
	r.in.Local.HTTPRules = routeToRead(r.in.Epoch)
	for _, c := range []struct {
		name    string
		edit    func(parent, backend *federation.Export)
		allowed bool
	}{
		{"no residency", func(_, _ *federation.Export) {}, true},
		{"only the parent's", func(parent, _ *federation.Export) { parent.Residency = inUS }, false},
		{"both", func(parent, backend *federation.Export) { parent.Residency, backend.Residency = inUS, inUS }, true},
	} {
		r.exportBoth(c.edit)
		out := r.step()
		rule, mirrors := firstRule(t, out)
		if (rule.Backends[0].Invalid == "") != c.allowed || (mirrors == 2) != c.allowed || (len(out.View.HTTPRouting.Refused) == 0) != c.allowed {
			t.Errorf("%s: %+v, refused %v", c.name, rule, out.View.HTTPRouting.Refused)
		}
		if !c.allowed && mirrors != 0 {
			t.Errorf("%s: %d mirrors are left", c.name, mirrors)
		}
	}
}

func TestStricterResidency(t *testing.T) {
	type all = []federation.Residency
	allow := func(regions ...federation.Region) federation.Residency {
		return federation.Residency{AllowedRegions: regions}
	}
	deny := func(regions ...federation.Region) federation.Residency {
		return federation.Residency{DeniedRegions: regions}
	}
	age := func(d time.Duration) federation.Residency { return federation.Residency{MaxPolicyAge: d} }
	eu := federation.Residency{AllowedJurisdictions: []federation.Jurisdiction{"EU"}}
	bound := func(list all) (out []table.BoundResidency) {
		for _, r := range list {
			out = append(out, table.BoundResidency{Residency: r})
		}
		return out
	}
	for name, c := range map[string]struct {
		parent, backend all
		stricter        bool
	}{
		"only the backend has one":      {nil, all{eu}, false},
		"fewer regions":                 {all{allow("a", "b")}, all{allow("a")}, false},
		"more regions":                  {all{allow("a")}, all{allow("a", "b")}, true},
		"two that are enough together":  {all{allow("b")}, all{allow("a", "b"), allow("b", "c")}, false},
		"two that allow nothing":        {all{allow("c")}, all{allow("a"), allow("b")}, false},
		"two denials":                   {all{deny("a", "b")}, all{deny("a"), deny("b")}, false},
		"an allowance within a denial":  {all{deny("a")}, all{allow("b")}, false},
		"a denial for an allowance":     {all{allow("a")}, all{deny("b")}, true},
		"a region for a jurisdiction":   {all{eu}, all{allow("eu-west")}, true},
		"the second of the parent":      {all{eu, deny("a")}, all{eu}, true},
		"no maxPolicyAge":               {all{eu, age(time.Minute)}, all{eu}, true},
		"a longer maxPolicyAge":         {all{age(time.Minute)}, all{age(time.Hour)}, true},
		"a shorter one beside a longer": {all{age(time.Minute)}, all{age(time.Second), age(time.Hour)}, false},
		"the parent's cannot be read":   {all{federation.ClosedResidency()}, all{eu}, true},
	} {
		if got := stricterResidency(bound(c.parent), bound(c.backend)) != nil; got != c.stricter {
			t.Errorf("%s: the parent is stricter: %t", name, got)
		}
	}
}

func attachTo(backend table.Route, rules map[federation.ServiceName]*access.Rules) (table.Route, HTTPRouting) {
	backend.Port = readPort()
	t := table.Table{Routes: map[federation.ServicePort]table.Route{port: {Port: port}, readPort(): backend}, Access: rules}
	var h httpRouter
	h.attach(&t, routeToRead(1))
	return t.Routes[port], h.current
}

func TestAFencedImportIsABackendButNoMirror(t *testing.T) {
	parent, routing := attachTo(table.Route{Fence: table.Fence{On: true, Active: "us-west"}}, nil)
	rule := parent.HTTPRules[0]
	if rule.Backends[0].Invalid != "" || len(rule.Filters.Mirrors)+len(rule.Backends[0].Filters.Mirrors) > 0 {
		t.Errorf("got %+v", rule)
	}
	if refusal := routing.Refused[BackendUse{port, readPort(), true}]; len(routing.Refused) != 1 || !strings.Contains(refusal.Message, "active cluster") {
		t.Errorf("refused %v", routing.Refused)
	}
	if routes := routing.Routes(); len(routes) != 2 || !slices.Equal(routes[readPort()], []string{"HTTPRoute/r"}) {
		t.Errorf("the routes by port are %v", routes)
	}
}

func TestAParentNeedsCallersIfABackendDoes(t *testing.T) {
	ours := access.Compile([]access.Policy{{Name: "p", Allow: []access.Rule{{Callers: []access.Caller{{Namespace: "shop"}}}}}}, false)
	if parent, _ := attachTo(table.Route{}, nil); parent.NeedsCallers {
		t.Error("it needs callers without access rules")
	}
	if parent, _ := attachTo(table.Route{NeedsCallers: true}, nil); !parent.NeedsCallers {
		t.Error("it needs none for another cluster's rules")
	}
	if parent, _ := attachTo(table.Route{}, map[federation.ServiceName]*access.Rules{readPort().Service: ours}); !parent.NeedsCallers {
		t.Error("it needs none for this cluster's rules")
	}
}

func TestAChangeOfRoutesWakesControllersForNoService(t *testing.T) {
	r := ready()
	before := r.step().View
	r.in.Local.HTTPRules = routeToRead(r.in.Epoch)
	after := r.step().View
	if services, all := after.ChangedServices(before); SameMaterial(before, after) || !SameMembership(before, after) || all || len(services) > 0 {
		t.Errorf("same %t, changed %v, all %t", SameMaterial(before, after), services, all)
	}
}
