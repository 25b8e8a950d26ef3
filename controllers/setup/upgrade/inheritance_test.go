package upgrade_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/setup/upgrade"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

func TestAServiceThatWillInheritIsListedUntilItsPolicyResets(t *testing.T) {
	namespace := controllertest.Namespace(t, kube, "shop")
	saved := &policystore.SavedCopy{Exports: map[federation.ServiceName][]federation.Export{
		{Namespace: namespace, Name: "checkout"}: {{Cluster: "us-east"}}, {Namespace: namespace, Name: "cart"}: {{Cluster: "us-east"}},
	}}
	platform := &api.RoutingPolicy{Namespace: namespace, Name: "platform", Spec: api.RoutingPolicySpec{
		TargetSelector: &api.TargetSelector{}, Regions: []api.RegionName{"us-west"}, OnPartition: api.PartitionWithdraw, Degraded: "Move",
	}}
	team := &api.RoutingPolicy{Namespace: namespace, Name: "team", Spec: api.RoutingPolicySpec{
		TargetRefs: []api.LocalPolicyTargetReference{{Name: "checkout"}}, OnPartition: api.PartitionDemote, HTTP: &api.HTTPRules{Timeout: &metav1.Duration{Duration: time.Second}},
	}}
	for _, object := range []*api.RoutingPolicy{platform, team} {
		controllertest.Create(t, kube, object)
		defer controllertest.Delete(t, kube, object)
		p, _ := policy.Wanted("us-east", object)
		p.Order, p.Reset = uint64(len(saved.Policies)+1), nil // as release 0.9.0 publishes it
		saved.Policies = append(saved.Policies, p)
	}
	listed := func(self federation.ClusterName, want int, texts ...string) upgrade.Changes {
		t.Helper()
		changes, err := upgrade.InheritedSettings(t.Context(), kube, self, saved)
		if err != nil || len(changes) != want {
			t.Fatalf("in %s: %v\n%s", self, err, changes)
		}
		for _, text := range texts {
			if !strings.Contains(changes.String(), text) {
				t.Errorf("in %s, %q is missing:\n%s", self, text, changes)
			}
		}
		return changes
	}
	listed("us-west", 1, "in cluster us-east, give it the annotation "+api.AnnotationReset+"=onPartition,order, and")
	keep := policyOf(t, listed("us-east", 1, namespace+"/checkout will take order (regions us-west) from us-east:"+namespace+"/platform")[0])
	if len(keep.Spec.Reset) > 0 {
		t.Error("the CRD of release 0.9.0 would refuse the manifest")
	}
	team.Annotations, team.Spec = keep.Annotations, keep.Spec
	if err := kube.Update(t.Context(), team); err != nil {
		t.Fatal(err)
	}
	listed("us-east", 0)

	undone := &saved.Policies[1]
	undone.History, undone.Undo = []federation.PolicyVersion{undone.PolicyVersion}, undone.Generation
	undone.Generation++
	listed("us-east", 1, "generation 1 is still in force")
}
