package serviceimport

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// oldest is the export that decides.
func (r *rig) oldest() *federation.Export { return &r.fake.view.Exports[r.name][0] }

// derivedObjects are the Service behind the ClusterSet IP and its IPv4 slice.
func (r *rig) derivedObjects() (*corev1.Service, *discoveryv1.EndpointSlice) {
	r.t.Helper()
	service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: r.name.Namespace, Name: DerivedName(r.name)}}
	slice := &discoveryv1.EndpointSlice{ObjectMeta: gatewaySliceMeta(service.Namespace, service.Name, discoveryv1.AddressTypeIPv4, federation.TCP)}
	if !controllertest.Exists(r.t, kube, service) || !controllertest.Exists(r.t, kube, slice) {
		r.t.Fatal("the derived Service or its slice is missing")
	}
	return service, slice
}

// quota admits no further Service to the namespace.
func (r *rig) quota() *corev1.ResourceQuota {
	r.t.Helper()
	none := corev1.ResourceList{corev1.ResourceServices: resource.MustParse("0")}
	quota := &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.name.Namespace, Name: "few"},
		Spec:       corev1.ResourceQuotaSpec{Hard: none}, Status: corev1.ResourceQuotaStatus{Hard: none, Used: none},
	}
	controllertest.CreateWithStatus(r.t, kube, quota)
	controllertest.Await(r.t, "the quota to be in force", func() bool {
		probe := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: r.name.Namespace, Name: "probe"}, Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone}}
		err := kube.Create(r.t.Context(), probe, client.DryRunAll)
		return err != nil && strings.Contains(err.Error(), "exceeded quota")
	})
	return quota
}

func (r *rig) readyReason() string {
	r.t.Helper()
	r.reconcile()
	return meta.FindStatusCondition(r.get().Status.Conditions, ready).Reason
}

func TestImportHasThePropertiesOfTheOldestExport(t *testing.T) {
	r := newRig(t)
	r.gateways("10.0.0.1")
	younger := *r.oldest()
	younger.Cluster, younger.Order, younger.Properties = "us-west", 2, &federation.ServiceProperties{Labels: map[string]string{"team": "other"}}
	r.oldest().Properties = &federation.ServiceProperties{
		SessionAffinity: true, AffinitySeconds: 10, InternalTrafficPolicy: "Local", TrafficDistribution: "PreferClose",
		Labels: map[string]string{"team": "shop"}, Annotations: map[string]string{"note": "yes"},
	}
	r.fake.view.Exports[r.name] = append(r.fake.view.Exports[r.name], younger)
	r.want(metav1.ConditionTrue, ready)
	service, slice := r.derivedObjects()
	want := mcs.ServiceImportSpec{
		Type: mcs.ClusterSetIP, Ports: []mcs.ServicePort{{Name: "http", Port: 80, Protocol: corev1.ProtocolTCP}},
		IPs: service.Spec.ClusterIPs, IPFamilies: []corev1.IPFamily{corev1.IPv4Protocol},
		SessionAffinity: corev1.ServiceAffinityClientIP, SessionAffinityConfig: &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: ptr.To[int32](10)}},
		InternalTrafficPolicy: ptr.To(corev1.ServiceInternalTrafficPolicyLocal), TrafficDistribution: ptr.To("PreferClose"),
	}
	i := r.get()
	if d := cmp.Diff(want, i.Spec); d != "" || i.Labels["team"] != "shop" || i.Annotations["note"] != "yes" {
		t.Errorf("labels %v, annotations %v\n%s", i.Labels, i.Annotations, d)
	}
	if *service.Spec.InternalTrafficPolicy != corev1.ServiceInternalTrafficPolicyCluster || service.Spec.SessionAffinity != corev1.ServiceAffinityNone {
		t.Errorf("clients are tied to one gateway or node: %+v", service.Spec)
	}
	slice = r.mcsCopy(slice)
	if slice.Labels[mcs.LabelServiceName] != r.name.Name || slice.Labels[mcs.LabelSourceCluster] != "eu-west" || i.Status.EndpointSliceObjects != mcs.EndpointSliceObjectsPresent {
		t.Errorf("the slice has the labels %v, the import says %s", slice.Labels, i.Status.EndpointSliceObjects)
	}
	if said := r.recorded(); len(said) != 0 {
		t.Errorf("an import that works has the events %q", said)
	}

	r.fake.view.Exports[r.name] = []federation.Export{younger}
	r.reconcile()
	i = r.get()
	if i.Spec.SessionAffinity != corev1.ServiceAffinityNone || i.Spec.SessionAffinityConfig != nil || i.Spec.TrafficDistribution != nil ||
		i.Labels["team"] != "other" || i.Annotations["note"] != "" || i.Spec.IPs[0] != want.IPs[0] {
		t.Errorf("after the oldest export has gone: %+v", i)
	}
}

func TestTCPAndUDPOfOneNumberDoNotCollide(t *testing.T) {
	r := newRig(t)
	r.gateways("10.0.0.1")
	r.oldest().Ports = []federation.ExportedPort{{Name: "tcp", Port: 80, Protocol: federation.TCP, AppProtocol: "http"}}
	r.oldest().OtherPorts = []federation.ExportedPort{{Name: "udp", Port: 80, Protocol: federation.UDP}}
	r.want(metav1.ConditionTrue, ready)
	r.restart()
	r.want(metav1.ConditionTrue, ready)
	service, slice := r.derivedObjects()
	if ports := r.get().Spec.Ports; len(ports) != 2 || ports[0].Protocol != corev1.ProtocolTCP || ports[1].Protocol != corev1.ProtocolUDP || len(service.Spec.Ports) != 2 {
		t.Errorf("the import has %+v, its Service %+v", ports, service.Spec.Ports)
	}
	if len(slice.Ports) != 1 || *slice.Ports[0].Name != "tcp" || r.fake.ports[federation.ServicePort{Service: r.name, Port: 80}].AppProtocol != "http" {
		t.Errorf("the slice has %+v, the engine %+v", slice.Ports, r.fake.ports)
	}
	r.oldest().Ports, r.oldest().OtherPorts[0].Protocol = nil, federation.SCTP
	r.want(metav1.ConditionFalse, api.ReasonUnsupportedProtocol, "no port that gateways carry")
}

func TestResourceQuotaIsAConditionUntilItIsLifted(t *testing.T) {
	r := newRig(t)
	r.gateways("10.0.0.1")
	quota := r.quota()
	r.want(metav1.ConditionFalse, api.ReasonWriteRefused, "exceeded quota: few", "raise the quota")
	if clusters := r.get().Status.Clusters; len(clusters) != 1 {
		t.Errorf("clusters: %v", clusters)
	}
	controllertest.Delete(t, kube, quota)
	controllertest.Await(t, "the import to be Ready", func() bool { return r.readyReason() == ready })
}

func TestGatewaysOfAnotherIPFamilyAreACondition(t *testing.T) {
	r := newRig(t)
	r.gateways("fd00::1")
	r.want(metav1.ConditionFalse, string(mcs.ServiceImportReasonIPFamilyNotSupported), "IP family")
}

func TestDualStackImportHasAnAddressAndGatewaysOfEachFamily(t *testing.T) {
	server, err := controllertest.StartDualStack(controllertest.MCS)
	if err != nil {
		t.Fatal(err)
	}
	single := kube
	t.Cleanup(func() { kube = single; _ = server.Stop() })
	kube = server.Client
	r := newRig(t)
	gateways := []reconcile.GatewayView{{Connected: true, GatewayReport: table.GatewayReport{Local: "10.0.0.1", LocalIPs: []string{"10.0.0.1", "fd00::1"}}}}
	for _, step := range []struct {
		name      string
		gateways  []reconcile.GatewayView
		exported  []federation.IPFamily
		ips       int
		addresses string
	}{
		{"IPv4 alone", gateways, []federation.IPFamily{federation.IPv4}, 1, "10.0.0.1"},
		{"both", gateways, []federation.IPFamily{federation.IPv4, federation.IPv6}, 2, "10.0.0.1 fd00::1"},
		{"no gateway is known", nil, []federation.IPFamily{federation.IPv4, federation.IPv6}, 2, "10.0.0.1 fd00::1"},
		{"IPv6 alone", gateways, []federation.IPFamily{federation.IPv6}, 2, "10.0.0.1 fd00::1"},
		{"IPv4 alone again", gateways, []federation.IPFamily{federation.IPv4}, 1, "10.0.0.1"},
	} {
		r.fake.view.Gateways, r.oldest().Properties = step.gateways, &federation.ServiceProperties{IPFamilies: step.exported}
		r.want(metav1.ConditionTrue, ready)
		r.at = r.at.Add(grace)
		r.reconcile()
		if spec := r.get().Spec; len(spec.IPs) != step.ips || len(spec.IPFamilies) != step.ips || r.addresses() != step.addresses {
			t.Errorf("%s: the import has %v of %v, its slices %q", step.name, spec.IPs, spec.IPFamilies, r.addresses())
		}
	}
}
