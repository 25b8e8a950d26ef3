package serviceimport

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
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

func pod(hostname, address string) federation.Pod {
	return federation.Pod{Hostname: hostname, Addresses: []netip.Addr{netip.MustParseAddr(address)}, Ready: true}
}

// newHeadless has a headless service whose pods db-0 in us-east and us-west have the same address.
// Its port 80 is 8080 on the pods.
func newHeadless(t *testing.T) *rig {
	t.Helper()
	r := newRig(t)
	r.gateways("10.0.0.1")
	east := *r.oldest()
	east.Headless = true
	west := east
	west.Cluster, west.Order = "us-west", 2
	r.fake.view.Exports[r.name] = []federation.Export{east, west}
	for i, cluster := range []federation.ClusterName{east.Cluster, west.Cluster} {
		r.fake.view.Members = append(r.fake.view.Members, reconcile.MemberView{Member: federation.Member{Name: cluster}})
		r.lists(i, pod("db-0", "10.244.0.5"))
	}
	return r
}

// lists sets the pods of the i-th export.
func (r *rig) lists(i int, pods ...federation.Pod) {
	r.fake.view.Exports[r.name][i].Pods = []federation.PodSet{{Ports: []federation.ExportedPort{{Name: "http", Port: 8080, Protocol: federation.TCP}}, Pods: pods}}
}

// dns is what a DNS server makes of the slices with the MCS labels: "hostname.cluster" → "address:port".
func (r *rig) dns() map[string]string {
	r.t.Helper()
	r.reconcile()
	var list discoveryv1.EndpointSliceList
	if err := kube.List(r.t.Context(), &list, client.InNamespace(r.name.Namespace), client.MatchingLabels{mcs.LabelServiceName: r.name.Name}); err != nil {
		r.t.Fatal(err)
	}
	out := map[string]string{}
	for _, s := range list.Items {
		if !metav1.IsControlledBy(&s, r.get()) || s.Labels[discoveryv1.LabelManagedBy] != api.ManagedBy {
			r.t.Errorf("slice %s is not the import's: %+v", s.Name, s.ObjectMeta)
		}
		for _, e := range s.Endpoints {
			if *e.Conditions.Ready {
				out[ptr.Deref(e.Hostname, "")+"."+s.Labels[mcs.LabelSourceCluster]] = fmt.Sprintf("%s:%d", e.Addresses[0], *s.Ports[0].Port)
			}
		}
	}
	return out
}

func (r *rig) wantNames(want string) {
	r.t.Helper()
	if got := strings.Join(slices.Sorted(maps.Keys(r.dns())), " "); got != want {
		r.t.Errorf("DNS has %q, want %q", got, want)
	}
}

func (r *rig) services() []corev1.Service {
	r.t.Helper()
	var list corev1.ServiceList
	if err := kube.List(r.t.Context(), &list, client.InNamespace(r.name.Namespace)); err != nil {
		r.t.Fatal(err)
	}
	return list.Items
}

func (r *rig) podPort(id federation.PodID) uint16 {
	return r.fake.pods[table.PodPort{Port: federation.ServicePort{Service: r.name, Port: 80}, Pod: id}]
}

var eastDB = federation.PodID{Cluster: "us-east", Name: "db-0"}

func TestEachPodHasAnAddressThatLeadsToItsOwnEgressPort(t *testing.T) {
	r := newHeadless(t)
	r.want(metav1.ConditionTrue, ready)
	dns, services := r.dns(), r.services()
	if i := r.get(); i.Spec.Type != mcs.Headless || len(i.Spec.IPs) != 0 || len(i.Spec.IPFamilies) != 1 || i.Status.EndpointSliceObjects != mcs.EndpointSliceObjectsPresent {
		t.Errorf("import: %+v", i)
	}
	if len(dns) != 2 || len(services) != 2 || r.told() != 0 {
		t.Fatalf("DNS has %v; %d Services; the service itself has port %d", dns, len(services), r.told())
	}
	egress := map[uint16]bool{}
	for _, s := range services {
		id := podOf(&s)
		slice := &discoveryv1.EndpointSlice{ObjectMeta: gatewaySliceMeta(s.Namespace, s.Name, discoveryv1.AddressTypeIPv4, federation.TCP)}
		if !controllertest.Exists(t, kube, slice) || slice.Endpoints[0].Addresses[0] != "10.0.0.1" || *slice.Ports[0].Port != int32(r.podPort(id)) {
			t.Errorf("%s has the egress port %d and the slice %+v", id, r.podPort(id), slice)
		}
		if dns[id.String()] != s.Spec.ClusterIP+":8080" || s.Spec.Ports[0].Port != 8080 {
			t.Errorf("%s is %s in DNS, and has the Service %+v", id, dns[id.String()], s.Spec)
		}
		egress[r.podPort(id)] = true
	}
	if !egress[api.EgressPortMax] || !egress[api.EgressPortMax-1] {
		t.Errorf("egress ports: %v", egress)
	}
}

func TestPodKeepsItsAddressOverItsRestartAndTheOperators(t *testing.T) {
	r := newHeadless(t)
	before := r.dns()
	port := r.podPort(eastDB)
	r.lists(0)
	r.wantNames("db-0.us-west")
	for _, s := range r.services() {
		slice := &discoveryv1.EndpointSlice{ObjectMeta: gatewaySliceMeta(s.Namespace, s.Name, discoveryv1.AddressTypeIPv4, federation.TCP)}
		if leads := controllertest.Exists(t, kube, slice); leads == (podOf(&s) == eastDB) {
			t.Errorf("the address of %s leads to the gateways: %t", podOf(&s), leads)
		}
	}
	r.restart()
	r.at = r.at.Add(podRetention - time.Minute)
	r.reconcile()
	back := pod("db-0", "10.244.0.77")
	back.Ready = false
	r.lists(0, back)
	r.wantNames("db-0.us-west")
	r.lists(0, pod("db-0", "10.244.0.77"))
	if d := cmp.Diff(before, r.dns()); d != "" || r.podPort(eastDB) != port {
		t.Errorf("the egress port was %d and is %d\n%s", port, r.podPort(eastDB), d)
	}
	r.at = r.at.Add(podRetention)
	r.lists(0)
	if r.reconcile(); len(r.services()) != 2 {
		t.Error("an earlier absence counts against the retention")
	}
	r.at = r.at.Add(podRetention)
	if r.reconcile(); len(r.services()) != 1 || r.podPort(eastDB) != 0 {
		t.Errorf("after the retention there are %d Services and the port %d", len(r.services()), r.podPort(eastDB))
	}
}

func TestPodWithoutAHostnameIsNamedByItsAddressAndNotRetained(t *testing.T) {
	r := newHeadless(t)
	r.lists(0, pod("", "10.244.0.9"))
	r.wantNames("10-244-0-9.us-east db-0.us-west")
	r.lists(0)
	if r.reconcile(); len(r.services()) != 1 {
		t.Errorf("%d Services are left", len(r.services()))
	}
}

func TestFlatNetworkGivesThePodsOwnAddresses(t *testing.T) {
	r := newHeadless(t)
	r.reconcile()
	r.fake.view.FlatPodNetwork, r.fake.view.Gateways = true, nil
	r.lists(1, pod("db-0", "10.245.0.5"))
	r.want(metav1.ConditionTrue, ready, "own addresses")
	if d := cmp.Diff(map[string]string{"db-0.us-east": "10.244.0.5:8080", "db-0.us-west": "10.245.0.5:8080"}, r.dns()); d != "" {
		t.Error(d)
	}
	if len(r.services()) != 0 || r.podPort(eastDB) != 0 {
		t.Errorf("%d Services and the port %d are left", len(r.services()), r.podPort(eastDB))
	}
}

func TestPodsOfALostClusterLeaveDNSUnlessTheyAreTheLast(t *testing.T) {
	r := newHeadless(t)
	r.fake.view.Members[0].Verdict.Kind = federation.LinkDown
	r.wantNames("db-0.us-west")
	r.oldest().Properties = &federation.ServiceProperties{PublishNotReady: true}
	r.wantNames("db-0.us-east db-0.us-west")
	r.oldest().Properties = nil
	r.fake.view.Members[1].Verdict.Kind = federation.ClusterDown
	r.wantNames("db-0.us-east db-0.us-west")
}

func TestPodsBehindARelayStayInDNSIfTheirResidencyAllowsIt(t *testing.T) {
	r := newHeadless(t)
	r.fake.view.Members[0].Verdict.Kind, r.fake.view.Members[0].Via = federation.LinkDown, []federation.ClusterName{"hub"}
	r.fake.view.Locations = map[federation.ClusterName]federation.Location{"hub": {Region: "ap-south"}}
	r.wantNames("db-0.us-east db-0.us-west")
	r.oldest().Residency.DeniedRegions = []federation.Region{"ap-south"}
	r.wantNames("db-0.us-west")
}

func TestPodsThatAResidencyForbidsAreNotInDNS(t *testing.T) {
	r := newHeadless(t)
	r.fake.view.FlatPodNetwork = true
	r.fake.view.ForbiddenPods = map[federation.ServiceName][]federation.ClusterName{r.name: {"us-east"}}
	r.wantNames("db-0.us-west")
	r.fake.view.ForbiddenPods[r.name] = []federation.ClusterName{"us-east", "us-west"}
	r.wantNames("")
	r.want(metav1.ConditionFalse, api.ReasonResidencyForbids)
}

func TestChangeOfTypeLeavesNothingOfTheOther(t *testing.T) {
	r := newHeadless(t)
	r.reconcile()
	r.oldest().Headless = false
	r.wantNames(".eu-west") // the gateway
	if services := r.services(); len(services) != 1 || services[0].Name != DerivedName(r.name) || r.podPort(eastDB) != 0 || r.told() == 0 {
		t.Errorf("Services %+v, ports %v and %v", services, r.fake.ports, r.fake.pods)
	}
	r.oldest().Headless = true
	r.wantNames("db-0.us-east db-0.us-west")
	if len(r.services()) != 2 || len(r.get().Spec.IPs) != 0 || r.told() != 0 {
		t.Errorf("%d Services, the IPs %v, the port %d", len(r.services()), r.get().Spec.IPs, r.told())
	}
}

func TestRefusedPodServiceIsAConditionAndTheOtherPodsStay(t *testing.T) {
	r := newHeadless(t)
	r.reconcile()
	r.quota()
	r.lists(0, pod("a-new-one", "10.244.0.6"), pod("db-0", "10.244.0.5"))
	r.want(metav1.ConditionFalse, api.ReasonWriteRefused, "exceeded quota")
	r.wantNames("db-0.us-east db-0.us-west")
}

func TestStandbyFollowsThePortsOfPods(t *testing.T) {
	r := newHeadless(t)
	r.reconcile()
	standby := &rig{t: t, fake: &fake{view: r.fake.view}, name: r.name, at: r.at, elected: make(chan struct{})}
	standby.restart()
	if standby.reconcile(); standby.podPort(eastDB) == 0 || standby.podPort(eastDB) != r.podPort(eastDB) {
		t.Errorf("the standby has %v, the leader %v", standby.fake.pods, r.fake.pods)
	}
	delete(r.fake.view.Exports, r.name)
	r.reconcile()
	if standby.reconcile(); standby.podPort(eastDB) != 0 || r.podPort(eastDB) != 0 {
		t.Errorf("without the import the standby has %v, the leader %v", standby.fake.pods, r.fake.pods)
	}
}

func TestImportWithoutAReachablePodIsNotReady(t *testing.T) {
	r := newHeadless(t)
	undialable := pod("db-0", "fd00::5")
	undialable.Undialable = true
	r.lists(0, undialable)
	r.lists(1)
	r.wantNames("")
	r.want(metav1.ConditionFalse, string(mcs.ServiceImportReasonPending), "lists a pod that can be reached")
	r.fake.view.FlatPodNetwork = true
	r.wantNames("db-0.us-east")
	r.lists(0)
	r.want(metav1.ConditionFalse, string(mcs.ServiceImportReasonPending), "lists a pod that can be reached")
}

func TestPodStaysInDNSWhenAnUpdateOfItsServiceIsRefused(t *testing.T) {
	r := newHeadless(t)
	r.reconcile()
	r.oldest().Pods[0].Ports = append(r.oldest().Pods[0].Ports, federation.ExportedPort{Name: "Not a name", Port: 9, Protocol: federation.UDP})
	var out outcome
	pods := importedPods(&r.fake.view, r.name, merged{})
	if _, err := r.writePodServices(t.Context(), &r.fake.view, r.get(), merged{}, pods, &out); err != nil || out.refused == "" || len(pods[0].addresses) != 1 {
		t.Errorf("the pod has the addresses %v; refused: %q; %v", pods[0].addresses, out.refused, err)
	}
}

func TestPortsGoWithTheNamespace(t *testing.T) {
	r := newHeadless(t)
	r.reconcile()
	controllertest.Delete(t, kube, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: r.name.Namespace}})
	controllertest.Delete(t, kube, r.get())
	if r.reconcile(); r.podPort(eastDB) != 0 {
		t.Errorf("gateways still listen on %v", r.fake.pods)
	}
}
