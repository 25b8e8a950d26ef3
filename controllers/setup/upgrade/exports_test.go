package upgrade_test

import (
	"context"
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
)

// exportedTwice is a service with one pod in us-west, and an older export in us-east. Both were found to have no data.
type exportedTwice struct {
	t           *testing.T
	service     federation.ServiceName
	saved       policystore.SavedCopy
	defaultDeny bool
}

func exportTwice(t *testing.T, annotations map[string]string, volume corev1.VolumeSource) *exportedTwice {
	name := federation.ServiceName{Namespace: controllertest.Namespace(t, kube, "shop"), Name: "db"}
	export := &mcs.ServiceExport{Namespace: name.Namespace, Name: "db", Annotations: annotations}
	controllertest.Create(t, kube, export)
	controllertest.Create(t, kube, &corev1.Service{Namespace: name.Namespace, Name: "db", Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}})
	controllertest.Create(t, kube, &corev1.Pod{Namespace: name.Namespace, Name: "db-0", Spec: corev1.PodSpec{
		Volumes:    []corev1.Volume{{Name: "data", VolumeSource: volume}},
		Containers: []corev1.Container{{Name: "db", Image: "db", VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}}},
	}})
	controllertest.Create(t, kube, &discoveryv1.EndpointSlice{
		Namespace: name.Namespace, Name: "db", Labels: map[string]string{discoveryv1.LabelServiceName: "db"}, AddressType: discoveryv1.AddressTypeIPv4,
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"10.0.0.1"}, TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: "db-0"}}},
	})
	t.Cleanup(func() { _ = kube.Delete(context.Background(), export) })
	return &exportedTwice{t: t, service: name, saved: policystore.SavedCopy{Exports: map[federation.ServiceName][]federation.Export{name: {
		{Cluster: "us-east", Properties: &federation.ServiceProperties{Storage: federation.StorageNone}},
		{Cluster: "us-west", Properties: &federation.ServiceProperties{Storage: federation.StorageNone}},
	}}}}
}

// listed checks that the service has one entry that says this, or none if says is empty. It returns the entry's manifest.
func (e *exportedTwice) listed(says string) (keep api.RoutingPolicy) {
	e.t.Helper()
	changes, err := upgrade.FindWith(e.t.Context(), kube, "us-west", e.saved, e.defaultDeny)
	changes = slices.DeleteFunc(changes, func(c upgrade.Change) bool { return c.Object != "ServiceExport "+e.service.String() })
	if err != nil || len(changes) != min(len(says), 1) || !strings.Contains(changes.String(), says) {
		e.t.Fatalf("want %q, got %v\n%s", says, err, changes)
	}
	if err := yaml.UnmarshalStrict([]byte(changes.String()), &keep); err != nil {
		e.t.Fatal(err)
	}
	return keep
}

// publish applies a policy, and saves it as the operator would.
func (e *exportedTwice) publish(p *api.RoutingPolicy) {
	e.t.Helper()
	controllertest.Create(e.t, kube, p)
	defer controllertest.Delete(e.t, kube, p)
	published, err := policy.Wanted("us-east", p)
	if err != nil {
		e.t.Fatal(err)
	}
	e.saved.Policies = append(e.saved.Policies, published)
}

func TestAnExportThatMayWaitIsListedUntilItsManifestIsApplied(t *testing.T) {
	e := exportTwice(t, nil, corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/mnt/db"}})
	keep := e.listed("writes to the volume data")
	if len(keep.Spec.Clusters) > 0 || len(keep.Spec.Callers) != 1 {
		t.Errorf("the manifest changes the default order: %+v", keep.Spec)
	}
	e.publish(&keep)
	e.listed("")

	e.saved.Policies = nil
	west := []api.RegionName{"us-west"}
	e.publish(&api.RoutingPolicy{Namespace: e.service.Namespace, Name: "all", Spec: api.RoutingPolicySpec{TargetSelector: &api.TargetSelector{}, Regions: west}})
	if keep = e.listed("writes to the volume data"); len(keep.Spec.Callers) > 0 || !slices.Equal(keep.Spec.Regions, west) {
		t.Errorf("the manifest drops the order of the namespace: %+v", keep.Spec)
	}
	e.publish(&keep)
	e.listed("")
}

func TestAnExportWithoutASignOfDataIsListedOnlyIfItChanges(t *testing.T) {
	e := exportTwice(t, nil, scratch)
	e.listed("")
	exports := e.saved.Exports[e.service]
	exports[0].Properties.Storage = federation.StorageClaims
	e.listed("another cluster's export")
	exports[1].Properties = &federation.ServiceProperties{Storage: federation.StorageClaims, Standby: true}
	e.listed("may begin to serve")

	exportTwice(t, map[string]string{api.AnnotationPrimaryCheck: ""}, scratch).listed("empty primary check")
}
