package accesspolicy

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func twoClusters() directory {
	return newDirectory(&reconcile.View{
		Configured: true, StoreSynced: true, Self: "us-east", Locations: map[federation.ClusterName]federation.Location{"eu-west": {Region: "eu"}},
	})
}

func allowing(clusters ...string) *api.AccessPolicySpec {
	return &api.AccessPolicySpec{Allow: []api.AccessRule{{Clusters: clusters}}}
}

func object(name string, spec, accepted *api.AccessPolicySpec) *api.AccessPolicy {
	return &api.AccessPolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name), Generation: 2},
		Spec:       *spec, Status: api.AccessPolicyStatus{Accepted: accepted, AcceptedGeneration: 1},
	}
}

func byUID(policies ...*api.AccessPolicy) map[types.UID]*api.AccessPolicy {
	out := map[types.UID]*api.AccessPolicy{}
	for _, p := range policies {
		out[p.UID] = p
	}
	return out
}

func TestWhichSpecsAreAccepted(t *testing.T) {
	inRegion := func(r api.RegionName) *api.AccessPolicySpec {
		return &api.AccessPolicySpec{Allow: []api.AccessRule{{Regions: []api.RegionName{r}}}}
	}
	unread := newDirectory(&reconcile.View{Configured: true, Self: "us-east"})
	for name, c := range map[string]struct {
		spec, accepted *api.AccessPolicySpec
		known          directory
		reason         string
	}{
		"known clusters":                          {allowing("us-east", "eu-west", "*"), nil, twoClusters(), ""},
		"an unknown cluster":                      {allowing("eu-wset"), nil, twoClusters(), api.ReasonUnknownCluster},
		"an attested region":                      {inRegion("eu"), nil, twoClusters(), ""},
		"a region that is not attested":           {inRegion("us-east"), nil, twoClusters(), api.ReasonUnknownRegion},
		"an edit that keeps a cluster that left":  {allowing("gone"), allowing("gone", "eu-west"), twoClusters(), ""},
		"a new name before the members are known": {allowing("eu-west"), allowing("us-east"), unread, api.ReasonPending},
		"a removal before the members are known":  {allowing("eu-west"), allowing("eu-west", "us-west"), unread, ""},
	} {
		j := judge(byUID(object("p", c.spec, c.accepted)), nil, c.known)[0]
		if j.reason != c.reason || (j.accepted.generation == 2) != (c.reason == "") {
			t.Errorf("%s: reason %q (%s), generation %d in force", name, j.reason, j.cause, j.accepted.generation)
		}
	}
}

func TestAnEditWithABadEntryTakesAccessAwayAndAppliesTheRest(t *testing.T) {
	tooMany := api.AccessRule{Callers: make([]api.AccessCaller, maxNamespaceNames+1)}
	for reason, bad := range map[string]api.AccessRule{api.ReasonUnknownCluster: {Clusters: []string{"typo"}}, api.ReasonTooManyRules: tooMany} {
		edited := allowing("us-east")
		edited.Allow = append(edited.Allow, bad)
		j := judge(byUID(object("p", edited, allowing("us-east", "eu-west"))), nil, twoClusters())[0]
		rules := access.Compile([]access.Policy{j.inForce().Policy}, false)
		if j.reason != reason || !rules.Admits("us-east", "") || rules.Admits("eu-west", "") {
			t.Errorf("%s: reason %q, and in force: %+v", reason, j.reason, rules.Policies())
		}
	}
}

func TestAPolicyBeyondTheNamespacesLimitAllowsNobodyAndDisplacesNone(t *testing.T) {
	large := &api.AccessPolicySpec{Allow: []api.AccessRule{{}}}
	for i := range maxNamespaceNames {
		large.Allow[0].Callers = append(large.Allow[0].Callers, api.AccessCaller{Namespace: fmt.Sprint("n", i)})
	}
	elsewhere := object("c", allowing("us-east"), nil)
	elsewhere.Namespace = "zoo"
	all := judge(byUID(object("a", allowing("us-east"), nil), object("b", large, large), elsewhere), nil, twoClusters())
	if all[0].reason != api.ReasonTooManyRules || all[1].reason != "" || all[2].reason != "" {
		t.Fatalf("reasons: %q, %q, %q", all[0].reason, all[1].reason, all[2].reason)
	}
	if got := all[0].inForce(); got.Allow != nil || !strings.Contains(all[0].consequence(), "allows nobody") {
		t.Errorf("in force: %+v. %s", got, all[0].consequence())
	}
}
