package routing

import (
	"fmt"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestTheNarrowestScopeDecidesAndEveryResidencyBinds(t *testing.T) {
	svc := federation.ServiceName{Namespace: "shop", Name: "checkout"}
	policy := func(name string, order uint64, scope federation.PolicyScope, residency ...federation.Region) *federation.Policy {
		p := &federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: name}, Order: order}
		p.Scope, p.Residency.AllowedRegions, p.Mode = scope, residency, federation.ModeManual
		switch scope {
		case federation.ScopeName:
			p.Targets = []federation.ServiceName{svc}
		case federation.ScopeLabels:
			p.Labels = map[string]string{"pii": "yes"}
		}
		return p
	}
	exports := []federation.Export{{Cluster: "a"}, {Cluster: "b", Labels: map[string]string{"pii": "yes"}}}
	policies := []*federation.Policy{
		policy("everything", 1, federation.ScopeFederation),
		policy("namespace", 2, federation.ScopeNamespace, "eu-west"),
		policy("labels", 3, federation.ScopeLabels, "eu-north"),
		policy("name", 4, federation.ScopeName),
		policy("name-too-late", 5, federation.ScopeName),
	}
	got := Rule(policies, svc, exports)
	if got.Primary() == nil || got.Primary().ID.Name != "name" {
		t.Errorf("%v decides, want the first that names the service", got.Primary())
	}
	if len(got.Residencies) != 2 || got.Residencies[1].Policy.Name != "labels" {
		t.Errorf("residencies %v, want those of the namespace and of the labels, which only the second export has", got.Residencies)
	}
	if got := Rule(policies[:3], svc, exports); got.Primary().ID.Name != "namespace" {
		t.Errorf("%s decides, but the first export has no such label", got.Primary().ID)
	}
	exports[0].Labels = exports[1].Labels
	if got := Rule(policies[:3], svc, exports); got.Primary().ID.Name != "labels" {
		t.Errorf("%s decides, want the one by labels", got.Primary().ID)
	}
}

func TestAPolicyThatAsksForAResidencyAloneDecidesNothingElse(t *testing.T) {
	svc := federation.ServiceName{Namespace: "shop", Name: "checkout"}
	defaults := &federation.Policy{ID: federation.DefaultsOf("a"), Order: 1}
	defaults.Scope, defaults.Regions = federation.ScopeFederation, []federation.Region{"eu-west"}
	for name, residency := range map[string]federation.Residency{
		"places": {AllowedRegions: []federation.Region{"eu-west"}}, "age": {MaxPolicyAge: time.Hour},
	} {
		stays := &federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "stays"}, Order: 2}
		stays.Targets, stays.Residency = []federation.ServiceName{svc}, residency
		got := Rule([]*federation.Policy{defaults, stays}, svc, nil)
		if got.Primary() != defaults || len(got.Residencies) != 1 {
			t.Errorf("%s: %+v", name, got)
		}
		stays.Mode = federation.ModeManual
		if got := Rule([]*federation.Policy{defaults, stays}, svc, nil); got.Primary() != defaults || got.From("mode") != stays {
			t.Errorf("%s and a mode: %+v", name, got)
		}
	}
}

// An export tells only so many labels: one that was left out may be the one that a residency is for.
func TestAResidencyBindsWhereItsLabelMayHaveBeenLeftOut(t *testing.T) {
	svc := federation.ServiceName{Namespace: "shop", Name: "checkout"}
	p := &federation.Policy{ID: federation.PolicyID{Namespace: "shop", Name: "stays"}}
	p.Scope, p.Labels, p.Residency.AllowedRegions = federation.ScopeLabels, map[string]string{"pii": "yes"}, []federation.Region{"eu"}
	binds := func(labels map[string]string) bool {
		return len(Rule([]*federation.Policy{p}, svc, []federation.Export{{Labels: labels}}).Residencies) > 0
	}
	full := map[string]string{}
	for i := range federation.MaxExportLabels - 1 {
		full[fmt.Sprintf("a%02d", i)] = ""
	}
	if binds(full) {
		t.Error("it binds an export that tells all its labels and has no such one")
	}
	if full["b"] = ""; !binds(full) {
		t.Error("it does not bind an export whose label may have been left out")
	}
	delete(full, "b")
	full["z"] = ""
	if binds(full) {
		t.Error("it binds although the label would have come before the last that is told")
	}
}

// Else a plan or a refusal would name services that the policy has nothing to do with.
func TestAPolicyDoesNotSpeakOfAServiceOnAccountOfItsExports(t *testing.T) {
	svc := federation.ServiceName{Namespace: "shop", Name: "checkout"}
	exports := []federation.Export{{Cluster: "a", Residency: federation.ClosedResidency()}}
	p := &federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "checkout"}}
	p.Residency.DeniedRegions = []federation.Region{"eu"}
	if Speaks(p, svc, exports) {
		t.Error("it names no service, and speaks of this one")
	}
	p.Targets = []federation.ServiceName{svc}
	if !Speaks(p, svc, exports) {
		t.Error("it names the service, and does not speak of it")
	}
}
