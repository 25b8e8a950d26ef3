package upgrade

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/federation"
)

func TestARefusedPolicyThatWouldComeIntoForceIsListed(t *testing.T) {
	const residency = "residency: {deniedRegions: [eu-west]}, "
	object := func(rules string) *api.RoutingPolicy {
		p := &api.RoutingPolicy{Namespace: "shop", Name: "db", Generation: 2}
		if err := yaml.UnmarshalStrict([]byte("{targetRefs: [{name: db}], "+rules+"}"), &p.Spec); err != nil {
			t.Fatal(err)
		}
		return p
	}
	members := []federation.Member{{Name: "us-east", Region: "us-east"}, {Name: "us-west", Region: "us-west"}}
	for _, c := range []struct {
		// keeps is the spec in the manifest; without one, the remedy is a deletion.
		published, spec, reason, effect, keeps string
	}{
		{spec: residency + "regions: [ap-south]", reason: api.ReasonUnknownRegion, effect: "residency rule", keeps: "regions: [ap-south]"},
		{spec: "regions: [ap-south, us-east]", reason: api.ReasonUnknownRegion, effect: "without the unknown names"},
		{spec: "active: {cluster: us-east}, reset: [x]", reason: api.ReasonInvalid, effect: "active cluster"},
		{spec: residency + "regions: [us-east]", reason: api.ReasonForbidden, effect: "residency rule", keeps: "regions: [us-east]"},
		{
			published: "active: {cluster: us-west, promotion: 2}", spec: residency + "active: {cluster: us-east}", reason: api.ReasonStalePromotion,
			effect: "residency rule", keeps: "active: {cluster: us-west, promotion: 2}",
		},
		{published: "regions: [us-east]", spec: "regions: [us-esat, us-west]", reason: api.ReasonUnknownRegion},
		{published: residency, spec: residency + "reset: [x]", reason: api.ReasonInvalid},
		{spec: "regions: [us-east], rollout: {waves: [{clusters: [mars]}]}", reason: api.ReasonUnknownRegion},
		{spec: residency, reason: api.ReasonSuperseded},
	} {
		in, o := &cluster{name: "us-east"}, object(c.spec)
		if c.published != "" {
			p, _ := policy.Wanted(in.name, object(c.published))
			in.saved.Policies = append(in.saved.Policies, p)
		}
		o.Status.Conditions = []metav1.Condition{{Type: api.ConditionAccepted, Status: metav1.ConditionFalse, Reason: c.reason, ObservedGeneration: o.Generation}}
		got, err := refusedPolicy(in, o, members)
		if err != nil || (len(got) == 0) != (c.effect == "") {
			t.Fatalf("%s: %v, %v", c.spec, got, err)
		}
		if len(got) == 0 {
			continue
		}
		var printed api.RoutingPolicy
		if err := yaml.UnmarshalStrict([]byte(got[0].Manifest), &printed); err != nil {
			t.Fatal(err)
		}
		is, _ := policy.Wanted(in.name, &printed)
		want, _ := policy.Wanted(in.name, object(c.keeps))
		if keeps := is.Same(want.PolicyVersion) || c.keeps == "" && strings.Contains(got[0].Remedy, "delete"); !keeps || !strings.Contains(got[0].Effect, c.effect) {
			t.Errorf("%s: %s", c.spec, got)
		}
	}
}
