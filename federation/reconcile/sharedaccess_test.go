package reconcile

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// restrictedElsewhere is a store in which the cluster "owner" lets only us-east call checkout.
func restrictedElsewhere() policystore.State {
	st := stored()
	policies := []access.Policy{{Name: "p", Allow: []access.Rule{{Clusters: clusterNames{"us-east"}}}}}
	st.SharedAccess = map[federation.ServiceName][]access.Shared{checkout: {{Cluster: "owner", Service: checkout, Policies: policies}}}
	return st
}

func TestAnExporterEnforcesSharedRulesUntilItHasItsOwn(t *testing.T) {
	r := ready()
	before := r.step().View
	r.store(restrictedElsewhere())
	out := r.step()
	if !mayCall(t, out, "us-east") || mayCall(t, out, "us-west") {
		t.Errorf("the table has the rules %+v", out.Table.Access[checkout].Policies())
	}
	if services, all := out.View.ChangedServices(before); !all && !slices.Contains(services, checkout) {
		t.Error("the controllers are not told to look at the service")
	}
	local := out.View.LocalRestrictions(checkout)
	if next, changed := out.View.Access.ToShare(checkout, &local); !changed || !slices.Equal(access.Owners(next.Kept), clusterNames{"owner"}) {
		t.Errorf("the exporter keeps %+v", next)
	}
	r.allow(access.Rule{Clusters: clusterNames{"us-west"}})
	if out = r.step(); mayCall(t, out, "us-east") || !mayCall(t, out, "us-west") {
		t.Errorf("with its own policy, the table has the rules %+v", out.Table.Access[checkout].Policies())
	}
}

func TestAClusterThatOnlyImportsInheritsNothing(t *testing.T) {
	r, st := ready(), restrictedElsewhere()
	st.Exports = nil
	r.store(st)
	if a := r.step().View.Access; a.Rules(checkout, nil) != nil || a.Rules(checkout, &federation.Audience{}) == nil {
		t.Error("want rules only for an export that is about to be published")
	}
}

func TestAnnouncedRulesCloseAnExportUnlessASavedCopyLacksThem(t *testing.T) {
	r := ready()
	for _, saved := range []bool{true, false} {
		st := stored()
		st.Kept = saved
		st.Exports[checkout] = append(st.Exports[checkout], federation.Export{Cluster: "owner", Service: checkout, Audience: &federation.Audience{Shares: true}})
		if r.store(st); mayCall(t, r.step(), "us-west") != saved {
			t.Errorf("from a saved copy: %t; open: %t", saved, !saved)
		}
	}
}

func TestSharedRulesOpenNoClosedExport(t *testing.T) {
	for _, isolated := range []bool{false, true} {
		r, st := ready(), restrictedElsewhere()
		r.in.Spec.DenyByDefault = !isolated
		for i := range st.Exports[checkout] {
			st.Exports[checkout][i].Audience = &federation.Audience{Isolated: isolated}
		}
		if r.store(st); mayCall(t, r.step(), "us-east") {
			t.Errorf("isolated %t: another cluster's policy has admitted a caller", isolated)
		}
	}
}

func TestRulesOfAClusterThatMayNotExportCountForNothing(t *testing.T) {
	r, st := ready(), restrictedElsewhere()
	st.ExportRules = []federation.ExportRules{{Author: "us-east", Rules: []federation.ExportRule{{Namespace: checkout.Namespace, Clusters: clusterNames{"us-east", "us-west"}}}}}
	if r.store(st); !mayCall(t, r.step(), "us-west") {
		t.Error("it has closed the service")
	}
}

func TestAKeptResidencyReachesTheTableUntilItIsRevoked(t *testing.T) {
	r, st := ready(), stored()
	rule := federation.ResidencyCopy{
		Source: federation.PolicyID{Origin: "owner", Namespace: checkout.Namespace, Name: "p"}, Order: 3,
		Residency: federation.Residency{DeniedRegions: []federation.Region{"us-west"}},
	}
	st.SharedAccess = map[federation.ServiceName][]access.Shared{checkout: {{Cluster: "us-west", Residencies: []federation.ResidencyCopy{rule}}}}
	r.store(st)
	out := r.step()
	for _, bound := range [][]table.BoundResidency{out.Table.Served[port].Residencies, out.Table.Routes[port].Residencies} {
		if len(bound) != 1 || bound[0].Policy.String() != "owner:shop/Residency.checkout" {
			t.Errorf("the table has %v", bound)
		}
	}
	r.store(st)
	if !federation.SameMap(r.step().View.Exports, out.View.Exports) {
		t.Error("the same content gives other exports, so everything is decided again")
	}

	listed, _ := r.in.Spec.Authority(&st)
	charter, err := r.in.Spec.Amend(&st, federation.Amendment{Revoke: []federation.Revocation{listed.Values[0].Revocation()}})
	if err != nil {
		t.Fatal(err)
	}
	st.Charter, r.in.Spec = charter, r.in.Spec.Under(charter)
	if bound := r.step().Table.Served[port].Residencies; len(bound) > 0 {
		t.Errorf("after the revocation, the table has %v", bound)
	}
	st.Presence = map[federation.ClusterName]federation.Presence{"us-east": {}}
	for _, want := range []int{1, 0} { // with the copy, and without it
		if got := r.in.Spec.Upkeep(&st, nil).Revoked; len(got) != want {
			t.Errorf("the steward keeps %v, want %d", got, want)
		}
		st.SharedAccess = nil
	}
}

func TestAPolicyInModeAuditIsNotTakenForADeletedOne(t *testing.T) {
	var view View
	view.Access.policies = &AccessPolicies{ByNamespace: map[string][]AccessPolicy{checkout.Namespace: {
		{Name: "audit", Audit: true}, {Name: "enforced"}, {Name: "other", Services: []string{"other"}},
	}}}
	if got := view.LocalRestrictions(checkout).OtherAccess; !slices.Equal(got, []string{"audit", "other"}) {
		t.Errorf("the other policies are %v", got)
	}
}
