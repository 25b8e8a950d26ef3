package export

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

var (
	isReady       = discoveryv1.EndpointConditions{Ready: ptr.To(true)}
	isNotReady    = discoveryv1.EndpointConditions{Ready: ptr.To(false)}
	stillServes   = discoveryv1.EndpointConditions{Ready: ptr.To(false), Serving: ptr.To(true), Terminating: ptr.To(true)}
	servesNoMore  = discoveryv1.EndpointConditions{Ready: ptr.To(false), Serving: ptr.To(false), Terminating: ptr.To(true)}
	compareByText = cmpopts.EquateComparable(netip.Addr{})
)

func at(address string, conditions discoveryv1.EndpointConditions) discoveryv1.Endpoint {
	return discoveryv1.Endpoint{Addresses: []string{address}, Conditions: conditions}
}

func named(hostname string, e discoveryv1.Endpoint) discoveryv1.Endpoint {
	e.Hostname, e.TargetRef = &hostname, &corev1.ObjectReference{Kind: "Pod", Name: hostname}
	return e
}

// list makes the Service's slice of one address type hold these endpoints, on port 8080 named http.
func (r *rig) list(family discoveryv1.AddressType, endpoints ...discoveryv1.Endpoint) {
	r.t.Helper()
	object := metav1.ObjectMeta{Namespace: r.name.Namespace, Name: "checkout-" + strings.ToLower(string(family)), Labels: map[string]string{discoveryv1.LabelServiceName: "checkout"}}
	controllertest.Delete(r.t, kube, &discoveryv1.EndpointSlice{ObjectMeta: object})
	controllertest.Create(r.t, kube, &discoveryv1.EndpointSlice{
		ObjectMeta: object, AddressType: family, Endpoints: endpoints,
		Ports: []discoveryv1.EndpointPort{{Name: ptr.To("http"), Port: ptr.To[int32](8080)}},
	})
}

func exported(t *testing.T, change func(*corev1.ServiceSpec)) (*rig, *fake) {
	t.Helper()
	f := newFake()
	r := newRig(t, f)
	spec := ports(tcp("http", 80))
	change(&spec)
	r.serve(spec)
	r.export()
	return r, f
}

func plain(*corev1.ServiceSpec)          {}
func withoutIP(spec *corev1.ServiceSpec) { spec.ClusterIP = corev1.ClusterIPNone }

func TestTerminatingEndpointsAreListedWhileTheyServe(t *testing.T) {
	r, f := exported(t, plain)
	r.list(discoveryv1.AddressTypeIPv4, at("10.0.0.1", stillServes), at("10.0.0.2", servesNoMore), at("10.0.0.3", isNotReady))
	r.reconcile()
	if d := cmp.Diff(reconcile.PortEndpoints{Ready: []string{}, Total: 1, Terminating: []string{"10.0.0.1:8080"}}, f.endpoints[r.name][80]); d != "" {
		t.Error(d)
	}
	r.list(discoveryv1.AddressTypeIPv4, at("10.0.0.1", stillServes), at("10.0.0.3", isReady))
	r.reconcile()
	if d := cmp.Diff(reconcile.PortEndpoints{Ready: []string{"10.0.0.3:8080"}, Total: 1, Terminating: []string{"10.0.0.1:8080"}}, f.endpoints[r.name][80]); d != "" {
		t.Error(d)
	}
}

func TestReadinessFlipWritesNothing(t *testing.T) {
	r, f := exported(t, plain)
	r.list(discoveryv1.AddressTypeIPv4, at("10.0.0.1", isReady))
	r.reconcile()
	version := r.get().ResourceVersion
	for _, conditions := range []discoveryv1.EndpointConditions{isNotReady, isReady, stillServes} {
		r.list(discoveryv1.AddressTypeIPv4, at("10.0.0.1", conditions))
		r.reconcile()
	}
	if f.writes != 1 || r.get().ResourceVersion != version {
		t.Errorf("%d writes to the store; the export went from version %s to %s", f.writes, version, r.get().ResourceVersion)
	}
}

func TestEndpointsThatCannotBeDialledAreNotReady(t *testing.T) {
	r, f := exported(t, plain)
	f.view.Gateways = []reconcile.GatewayView{{GatewayReport: table.GatewayReport{LocalIPs: []string{"10.0.9.1"}}}}
	r.list(discoveryv1.AddressTypeFQDN, at("db.example.org", isReady))
	r.list(discoveryv1.AddressTypeIPv6, at("fd00::1", isReady))
	r.want(api.ConditionServiceSupported, metav1.ConditionFalse, api.ReasonUnreachableEndpoints, "checkout-fqdn", "by IP", "checkout-ipv6", "add the family IPv4")
	if got := f.endpoints[r.name][80]; len(got.Ready) != 0 || got.Total != 0 {
		t.Errorf("counted: %+v", got)
	}
	r.list(discoveryv1.AddressTypeFQDN)
	r.list(discoveryv1.AddressTypeIPv4, at("10.0.0.1", isReady))
	r.want(api.ConditionServiceSupported, metav1.ConditionTrue, api.ReasonSupported)
	if d := cmp.Diff([]string{"10.0.0.1:8080"}, f.endpoints[r.name][80].Ready); d != "" {
		t.Error(d)
	}
}

func TestPropertiesArePublishedAndThoseNotHonoredAreNamed(t *testing.T) {
	r, _ := exported(t, func(spec *corev1.ServiceSpec) {
		spec.SessionAffinity = corev1.ServiceAffinityClientIP
		spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: ptr.To[int32](10)}}
		spec.InternalTrafficPolicy = ptr.To(corev1.ServiceInternalTrafficPolicyLocal)
		spec.TrafficDistribution = ptr.To(corev1.ServiceTrafficDistributionPreferSameZone)
	})
	x := r.get()
	x.Spec = mcs.ServiceExportSpec{ExportedLabels: map[string]string{"team": "shop", "bad": "a b"}, ExportedAnnotations: map[string]string{"note": "a b"}}
	if err := kube.Update(t.Context(), x); err != nil {
		t.Fatal(err)
	}
	var stored corev1.Service
	if err := kube.Get(t.Context(), client.ObjectKeyFromObject(x), &stored); err != nil {
		t.Fatal(err)
	}
	named, distribution := []string{`exportedLabels "bad"`, "internalTrafficPolicy Local", "sessionAffinityConfig"}, ""
	if stored.Spec.TrafficDistribution != nil { // Kubernetes 1.30 drops the field
		named, distribution = append(named, "trafficDistribution PreferSameZone"), "PreferSameZone"
	}
	r.want(api.ConditionServiceSupported, metav1.ConditionFalse, api.ReasonInvalidExportedMetadata+","+api.ReasonUnsupportedField, named...)
	want := &federation.ServiceProperties{
		SessionAffinity: true, AffinitySeconds: 10, InternalTrafficPolicy: "Local", TrafficDistribution: distribution,
		IPFamilies: []federation.IPFamily{federation.IPv4}, Labels: map[string]string{"team": "shop"}, Annotations: map[string]string{"note": "a b"},
	}
	if got := r.published().Properties; !want.Equal(got) {
		t.Errorf("published %+v, want %+v", got, want)
	}
}

func TestEventsAreForTroubleAndItsEnd(t *testing.T) {
	r, _ := exported(t, plain)
	recorder := events.NewFakeRecorder(100)
	r.events = recorder
	r.reconcile()
	if len(recorder.Events) != 0 {
		t.Fatalf("an export that works has the event %q", <-recorder.Events)
	}
	for _, step := range []struct {
		spec corev1.ServiceSpec
		want string
	}{{ports(tcp("http", 80), sctp("diameter", 3868)), "Warning UnsupportedProtocol"}, {ports(tcp("http", 80)), "Normal TCPOnly"}} {
		r.serve(step.spec)
		r.reconcile()
		if n := len(recorder.Events); n != 1 || !strings.HasPrefix(<-recorder.Events, step.want) {
			t.Errorf("%d events, want the one %q", n, step.want)
		}
	}
}

func TestHeadlessServicePublishesItsPodsOnTheirOwnPorts(t *testing.T) {
	r, f := exported(t, withoutIP)
	r.list(discoveryv1.AddressTypeIPv4, named("db-0", at("10.0.0.1", isReady)), named("db-1", at("10.0.0.2", isNotReady)), at("10.0.0.3", isReady))
	r.list(discoveryv1.AddressTypeIPv6, named("db-0", at("fd00::1", isReady)))
	r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
	ip := netip.MustParseAddr
	want := []federation.PodSet{{
		Ports: []federation.ExportedPort{{Name: "http", Port: 8080, Protocol: federation.TCP}},
		Pods: []federation.Pod{
			{Hostname: "db-0", Addresses: []netip.Addr{ip("10.0.0.1"), ip("fd00::1")}, Ready: true},
			{Hostname: "db-1", Addresses: []netip.Addr{ip("10.0.0.2")}},
			{Addresses: []netip.Addr{ip("10.0.0.3")}, Ready: true},
		},
	}}
	if d := cmp.Diff(want, r.published().Pods, compareByText); d != "" || !r.published().Headless {
		t.Errorf("headless: %t\n%s", r.published().Headless, d)
	}
	if d := cmp.Diff(map[string]string{"db-0": "10.0.0.1:8080", "db-1": "10.0.0.2:8080", "10-0-0-3": "10.0.0.3:8080"}, f.endpoints[r.name][80].Pods); d != "" {
		t.Error(d)
	}
	if r.reconcile(); f.writes != 1 {
		t.Errorf("the same pods were published %d times", f.writes)
	}
}

func TestReplacementTakesTheHostnameFromATerminatingPod(t *testing.T) {
	r, f := exported(t, withoutIP)
	old, replacement := at("10.0.0.1", stillServes), at("10.0.0.2", isNotReady)
	old.Hostname, replacement.Hostname = ptr.To("db"), ptr.To("db")
	r.list(discoveryv1.AddressTypeIPv4, old, replacement)
	r.reconcile()
	if d := cmp.Diff(map[string]string{"db": "10.0.0.2:8080", "10-0-0-1": "10.0.0.1:8080"}, f.endpoints[r.name][80].Pods); d != "" {
		t.Error(d)
	}
}

func TestPodsBeyondTheLimitAreTheHighestOrdinalsAndAreNamed(t *testing.T) {
	r, f := exported(t, withoutIP)
	var endpoints []discoveryv1.Endpoint
	for n := range federation.MaxExportPods + 2 {
		endpoints = append(endpoints, named(fmt.Sprint("db-", n), at(fmt.Sprint("10.0.0.", n+1), isReady)))
	}
	r.list(discoveryv1.AddressTypeIPv4, endpoints...)
	r.want(api.ConditionServiceSupported, metav1.ConditionFalse, api.ReasonTooManyPods, "2 pods", "at most 128")
	if pods := f.endpoints[r.name][80].Pods; len(pods) != federation.MaxExportPods || pods["db-127"] == "" || pods["db-99"] == "" || pods["db-128"] != "" {
		t.Errorf("%d pods: %v", len(pods), pods)
	}
}

func TestNodePortAndLoadBalancerAreExportedLikeClusterIP(t *testing.T) {
	for _, serviceType := range []corev1.ServiceType{corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer} {
		r, _ := exported(t, func(spec *corev1.ServiceSpec) { spec.Type = serviceType })
		r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
		if x := r.published(); x.Headless || len(x.Ports) != 1 || x.Ports[0].Port != 80 {
			t.Errorf("%s: published %+v", serviceType, x)
		}
	}
}

func TestPublishNotReadyAddressesKeepsTerminatingEndpointsReady(t *testing.T) {
	r, f := exported(t, func(spec *corev1.ServiceSpec) { spec.PublishNotReadyAddresses = true })
	published := discoveryv1.EndpointConditions{Ready: ptr.To(true), Serving: ptr.To(false), Terminating: ptr.To(true)}
	r.list(discoveryv1.AddressTypeIPv4, at("10.0.0.1", published), at("10.0.0.2", isReady))
	r.reconcile()
	if got := f.endpoints[r.name][80].Ready; len(got) != 2 {
		t.Errorf("ready are %v", got)
	}
}

func TestPodHasThePortsOfAllItsSlicesAndIsMarkedIfGatewaysCannotDialIt(t *testing.T) {
	slice := func(address string, ports ...discoveryv1.EndpointPort) discoveryv1.EndpointSlice {
		return discoveryv1.EndpointSlice{Endpoints: []discoveryv1.Endpoint{at(address, isReady)}, Ports: ports}
	}
	client, peer := discoveryv1.EndpointPort{Name: ptr.To("client"), Port: ptr.To[int32](1)}, discoveryv1.EndpointPort{Name: ptr.To("peer"), Port: ptr.To[int32](2)}
	service := &corev1.Service{Spec: ports(tcp("client", 1), tcp("peer", 2))}
	sets, _ := podSets(service, []discoveryv1.EndpointSlice{
		slice("10.0.0.1", peer), slice("10.0.0.1", client), slice("10.0.0.2"), slice("fd00::1", client, peer),
	}, []federation.IPFamily{federation.IPv4})
	if len(sets) != 2 || len(sets[0].Ports) != 2 || len(sets[0].Pods) != 2 || sets[0].Pods[0].Undialable || !sets[0].Pods[1].Undialable {
		t.Fatalf("sets: %+v", sets)
	}
	if faults := portless(service, sets); len(faults) != 1 || !strings.Contains(faults[0], "10-0-0-2") {
		t.Errorf("faults: %q", faults)
	}
}

func TestPodsOfAHeadlessServiceWithoutPortsAreNamedInACondition(t *testing.T) {
	r, f := exported(t, func(spec *corev1.ServiceSpec) { spec.ClusterIP, spec.Ports = corev1.ClusterIPNone, nil })
	f.view.FlatPodNetwork = true // so it is Ready here, though other clusters may need gateways
	controllertest.Create(t, kube, &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Namespace: r.name.Namespace, Name: "checkout-1", Labels: map[string]string{discoveryv1.LabelServiceName: "checkout"}},
		AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{named("db-0", at("10.0.0.1", isReady))},
	})
	r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
	r.want(api.ConditionServiceSupported, metav1.ConditionFalse, api.ReasonUnreachableEndpoints, "lists no port", "db-0", "no DNS name", "add the TCP ports")
}
