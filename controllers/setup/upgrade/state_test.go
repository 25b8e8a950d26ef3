package upgrade_test

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/setup/upgrade"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/version"
)

func policyOf(t *testing.T, c upgrade.Change) (p api.RoutingPolicy) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(c.Manifest), &p); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestASecondCopyOfStateIsListedUntilAPolicyPlacesIt(t *testing.T) {
	db := federation.ServiceName{Namespace: controllertest.Namespace(t, kube, "shop"), Name: "db"}
	controllertest.Create(t, kube, &corev1.Service{Namespace: db.Namespace, Name: "db", Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 5432}}}})
	controllertest.Create(t, kube, &mcs.ServiceExport{Namespace: db.Namespace, Name: "db"})
	controllertest.Create(t, kube, &corev1.Pod{Namespace: db.Namespace, Name: "db-0", Spec: corev1.PodSpec{
		Volumes:    []corev1.Volume{{Name: "data", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}},
		Containers: []corev1.Container{{Name: "db", Image: "db", VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}}},
	}})
	controllertest.Create(t, kube, &discoveryv1.EndpointSlice{
		Namespace: db.Namespace, Name: "db", Labels: map[string]string{discoveryv1.LabelServiceName: "db"}, AddressType: discoveryv1.AddressTypeIPv4,
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"10.0.0.1"}, TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: "db-0"}}},
	})
	saved := &policystore.SavedCopy{Exports: map[federation.ServiceName][]federation.Export{db: {{Cluster: "us-east"}, {Cluster: "us-west"}}}}
	listed := func(self federation.ClusterName, want int) upgrade.Changes {
		t.Helper()
		changes, err := upgrade.StandbyExports(t.Context(), kube, self, saved)
		if err != nil || len(changes) != want {
			t.Fatalf("in %s: %v\n%s", self, err, changes)
		}
		return changes
	}
	listed("us-east", 0)
	if plain := policyOf(t, listed("us-west", 1)[0]); !slices.Equal(plain.Spec.Clusters, []api.ClusterName{"us-east", "us-west"}) {
		t.Errorf("without a policy, the manifest has %+v", plain.Spec)
	}
	broad, _ := policy.Wanted("us-east", &api.RoutingPolicy{Namespace: db.Namespace, Name: "all", Spec: api.RoutingPolicySpec{TargetSelector: &api.TargetSelector{}, Regions: []api.RegionName{"us-west"}}})
	saved.Policies = append(saved.Policies, broad)
	keep := policyOf(t, listed("us-west", 1)[0])
	if len(keep.Spec.Clusters) > 0 || !slices.Equal(keep.Spec.Regions, []api.RegionName{"us-west"}) {
		t.Errorf("the manifest drops the order of the namespace: %+v", keep.Spec)
	}
	controllertest.Create(t, kube, &keep)
	placed, _ := policy.Wanted("us-east", &keep)
	saved.Policies = append(saved.Policies, placed)
	listed("us-west", 0)
}

func TestAPolicyThatWasPublishedWithoutANumberIsListed(t *testing.T) {
	from, namespace := installed(t, "dev", "mine", version.Latest().Schema), controllertest.Namespace(t, kube, "shop")
	for name, published := range map[string]int32{"unnumbered": 0, "numbered": 1} {
		p := &api.RoutingPolicy{
			Namespace: namespace, Name: name,
			Spec:   api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: name}}, Active: &api.ActiveCluster{Cluster: "us-west"}},
			Status: api.RoutingPolicyStatus{Active: &api.ActiveStatus{Cluster: "us-west", Promotion: published, Phase: api.ActiveOpen}},
		}
		controllertest.CreateWithStatus(t, kube, p)
		defer controllertest.Delete(t, kube, p)
	}
	changes, err := upgrade.Find(t.Context(), kube, from, upgrade.Values{})
	changes = slices.DeleteFunc(changes, func(c upgrade.Change) bool { return !strings.HasPrefix(c.Object, "RoutingPolicy "+namespace) })
	if err != nil || len(changes) != 1 {
		t.Fatalf("%v\n%s", err, changes)
	}
	if p := policyOf(t, changes[0]); p.Name != "unnumbered" || *p.Spec.Active != (api.ActiveCluster{Cluster: "us-west", Promotion: 1}) {
		t.Error(changes)
	}
}

func TestTheManifestOfAStaleCopyNamesTheClusterInForce(t *testing.T) {
	p := &api.RoutingPolicy{
		Namespace: controllertest.Namespace(t, kube, "shop"), Name: "db",
		Spec: api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: "db"}}, Active: &api.ActiveCluster{Cluster: "us-west", Promotion: 1}},
	}
	binds, _ := policy.Wanted("eu-west", p)
	p.Spec.Active.Cluster = "us-east"
	controllertest.Create(t, kube, p)
	defer controllertest.Delete(t, kube, p)
	binds.Active.Unnumbered = true
	own := binds
	own.ID.Origin, own.Order, own.Active.Cluster = "us-east", binds.Order+1, "us-east"
	changes, err := upgrade.UnnumberedPromotions(t.Context(), kube, "us-east", &policystore.SavedCopy{Policies: []federation.Policy{own, binds}})
	if err != nil || len(changes) != 1 || policyOf(t, changes[0]).Spec.Active.Cluster != "us-west" || !strings.Contains(changes[0].Effect, "stale copy") {
		t.Errorf("%v\n%s", err, changes)
	}
}
