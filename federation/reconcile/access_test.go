package reconcile

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

type clusterNames = []federation.ClusterName

// allow makes a policy with these rules the only one of checkout's namespace.
func (r *rig) allow(rules ...access.Rule) {
	p := AccessPolicy{Policy: access.Policy{Name: "p", Allow: rules}}
	r.in.Local.Access = &AccessPolicies{Epoch: r.in.Epoch, ByNamespace: map[string][]AccessPolicy{checkout.Namespace: {p}}}
}

func mayCall(t *testing.T, out Output, from federation.ClusterName) bool {
	t.Helper()
	if out.Table == nil {
		t.Fatal("no table was published")
	}
	return out.Table.Authorize(checkout, from, access.Caller{}).Allowed()
}

func TestNoLeaderTermPublishesATableBeforeItHasReadTheAccessPolicies(t *testing.T) {
	r := ready()
	r.in.Local.Access = &AccessPolicies{}
	for range 2 { // the first term, and one that still has the policies of the first
		r.now += 2 * r.cfg.LoadTimeout
		out := r.step()
		if _, known := out.View.Access.Audience(checkout, nil); out.Table != nil || known {
			t.Fatalf("epoch %d: table %v, audience known %t", r.in.Epoch, out.Table, known)
		}
		r.allow(access.Rule{Clusters: clusterNames{"us-east"}})
		if out = r.step(); !mayCall(t, out, "us-east") || mayCall(t, out, "us-west") {
			t.Errorf("epoch %d: the first table has other rules", r.in.Epoch)
		}
		if r.step().Table != nil {
			t.Error("the same rules made another table")
		}
		r.in.Epoch++
	}
}

func TestTheFirstTableThatServesAnExportHasItsRules(t *testing.T) {
	r := ready()
	r.in.Spec.DenyByDefault = true
	none := stored()
	none.Exports = nil
	r.store(none)
	r.step()
	r.store(stored())
	if out := r.step(); mayCall(t, out, "us-west") || len(out.Table.Served) != 1 {
		t.Errorf("served %v with the rules %v", out.Table.Served, out.Table.Access)
	}
}

func TestEveryClusterIncludesOneThatJoinsLater(t *testing.T) {
	r := ready()
	r.allow(access.Rule{Clusters: clusterNames{access.EveryCluster}})
	if mayCall(t, r.step(), "eu-west") {
		t.Error("a cluster that is no member may call")
	}
	grown := stored()
	grown.Members["eu-west"] = federation.Member{Name: "eu-west", Region: "eu-west"}
	r.store(grown)
	if !mayCall(t, r.step(), "eu-west") {
		t.Error("the new member may not call")
	}
}

func TestAudience(t *testing.T) {
	shop := []access.Caller{{Namespace: "shop"}}
	for name, c := range map[string]struct {
		rule access.Rule
		want federation.Audience
	}{
		"a cluster":              {access.Rule{Clusters: clusterNames{"us-west", "gone"}}, federation.Audience{Restricted: true, Clusters: clusterNames{"us-west"}}},
		"every cluster":          {access.Rule{Clusters: clusterNames{access.EveryCluster}}, federation.Audience{}},
		"callers anywhere":       {access.Rule{Callers: shop}, federation.Audience{NeedsCallers: true}},
		"only attested regions":  {access.Rule{Regions: []federation.Region{"us-east", "us-west"}}, federation.Audience{Restricted: true, Clusters: clusterNames{"us-west"}}},
		"all fields must match":  {access.Rule{Clusters: clusterNames{"us-east"}, Regions: []federation.Region{"us-west"}}, federation.Audience{Restricted: true}},
		"callers of one cluster": {access.Rule{Clusters: clusterNames{"us-east"}, Callers: shop}, federation.Audience{Restricted: true, Clusters: clusterNames{"us-east"}, NeedsCallers: true}},
	} {
		r := ready()
		r.in.Spec.Locations = map[federation.ClusterName]federation.Location{"us-west": {Region: "us-west"}}
		r.allow(c.rule)
		c.want.Guarded, c.want.Shares = true, true
		if got, _ := r.step().View.Access.Audience(checkout, nil); !got.Equal(&c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestUnreadablePoliciesCloseOnlyTheExportsThatHadRules(t *testing.T) {
	r := ready()
	r.in.Local.Access = &AccessPolicies{Epoch: r.in.Epoch, Unreadable: "forbidden"}
	if !mayCall(t, r.step(), "us-west") {
		t.Error("an export that never had rules is closed")
	}
	guarded := stored()
	guarded.Exports[checkout][0].Audience = &federation.Audience{Guarded: true}
	r.store(guarded)
	if mayCall(t, r.step(), "us-west") {
		t.Error("an export that had rules is open")
	}
}

func TestAServiceThatWeMayNotCallIsExplainedWithoutAnImport(t *testing.T) {
	r := ready()
	closed := stored()
	for i := range closed.Exports[checkout] {
		closed.Exports[checkout][i].Audience = &federation.Audience{Restricted: true}
	}
	r.store(closed)
	r.in.Local.Egress = map[federation.ServicePort]routing.EgressPort{}
	r.step()
	if decisions, _ := r.Explain(nil); len(decisions) != 1 || !decisions[0].Denied() {
		t.Errorf("got %+v", decisions)
	}
}
