package federation

import (
	"bytes"
	"fmt"
	"testing"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	cmmeta "github.com/cert-manager/cert-manager/pkg/apis/meta/v1"
	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	mesh "github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

func TestTheStatusSaysWhichPeersGetIn(t *testing.T) {
	type callers = []mesh.ClusterName
	r := newRig(t)
	r.create("mesh", nil)
	see := func(peer mesh.VerdictKind, gateways ...callers) {
		r.fake.view.Members = []reconcile.MemberView{{Member: mesh.Member{Name: "us-east"}, Self: true}}
		if peer != "" {
			r.fake.view.Members = append(r.fake.view.Members, reconcile.MemberView{Member: mesh.Member{Name: "us-west"}, Verdict: mesh.Verdict{Kind: peer}})
		}
		r.fake.view.Gateways = nil
		for i, c := range gateways {
			report := table.GatewayReport{Instance: fmt.Sprint("gw-", i), Advertise: fmt.Sprintf("lb-%d:15443", i), Callers: c}
			r.fake.view.Gateways = append(r.fake.view.Gateways, reconcile.GatewayView{GatewayReport: report, Connected: true})
		}
	}
	const reachable = api.ConditionGatewaysReachable
	see("", callers{}, callers{})
	r.want("mesh", reachable, metav1.ConditionUnknown, api.ReasonNoPeer)
	see(mesh.ClusterDown, callers{}, callers{})
	r.want("mesh", reachable, metav1.ConditionUnknown, api.ReasonNoPeer)
	see(mesh.Reachable, nil, nil)
	r.want("mesh", reachable, metav1.ConditionUnknown, api.ReasonPending)

	see(mesh.Reachable, callers{}, callers{})
	r.want("mesh", reachable, metav1.ConditionFalse, api.ReasonNotReached, "gw-1 (lb-1:15443) is not reached by us-west", "internal")
	r.want("mesh", api.ConditionGatewaysReady, metav1.ConditionTrue, api.ReasonNotReached, "no other cluster can connect")

	see(mesh.GatewayDown, callers{"us-west"}, callers{}) // whatever we think of its gateways, they dial
	r.want("mesh", reachable, metav1.ConditionFalse, api.ReasonPartlyReached, "gw-1 (lb-1:15443)")
	want := []api.GatewayStatus{
		{Instance: "gw-0", Address: "lb-0:15443", ReachedBy: new(int32(1))},
		{Instance: "gw-1", Address: "lb-1:15443", ReachedBy: new(int32(0)), NotReachedBy: []string{"us-west"}},
	}
	if diff := cmp.Diff(want, r.get("mesh").Status.Gateways); diff != "" {
		t.Error(diff)
	}

	see(mesh.Reachable, callers{"us-west"}, callers{"us-west"})
	r.want("mesh", reachable, metav1.ConditionTrue, api.ReasonReached)
	r.want("mesh", api.ConditionGatewaysReady, metav1.ConditionTrue, api.ReasonConnected)

	see(mesh.Reachable, callers{})
	r.update("mesh", func(s *api.MeshFederationSpec) {
		s.Gateway.Addresses = []api.GatewayAddress{{Instance: "gw-0", Address: "gw-0.outbound-only.invalid.:15443"}}
	})
	r.want("mesh", reachable, metav1.ConditionFalse, api.ReasonOutboundOnly)
	r.want("mesh", api.ConditionGatewaysReady, metav1.ConditionTrue, api.ReasonConnected)
}

func TestOneLoadBalancerLeadsEachPortToItsReplica(t *testing.T) {
	r := newRig(t)
	service := exposing(r.namespace, "gateways", corev1.ServiceTypeLoadBalancer, corev1.LoadBalancerIngress{Hostname: "lb.example.org"})
	service.Labels = map[string]string{api.LabelGatewayPorts: "true"}
	service.Spec.Ports = []corev1.ServicePort{{Name: "gw-0", Port: 443, TargetPort: intstr.FromInt32(15443)}, {Name: "gw-1", Port: 444, TargetPort: intstr.FromInt32(15443)}}
	controllertest.CreateWithStatus(t, kube, service)
	pod := func(name, ip string) *corev1.Pod {
		p := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: name},
			Spec:       corev1.PodSpec{NodeName: "node", TerminationGracePeriodSeconds: new(int64(0)), Containers: []corev1.Container{{Name: "main", Image: "none"}}},
			Status:     corev1.PodStatus{PodIP: ip, PodIPs: []corev1.PodIP{{IP: ip}}},
		}
		controllertest.CreateWithStatus(t, kube, p)
		return p
	}
	leads := func(want map[string]string) {
		t.Helper()
		r.reconcile("mesh")
		var list discoveryv1.EndpointSliceList
		if err := kube.List(t.Context(), &list, client.InNamespace(r.namespace), client.MatchingLabels{discoveryv1.LabelServiceName: "gateways"}); err != nil {
			t.Fatal(err)
		}
		got := map[string]string{}
		for _, slice := range list.Items {
			for _, e := range slice.Endpoints {
				got[*slice.Ports[0].Name] += hostPort(e.Addresses[0], *slice.Ports[0].Port)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
	r.create("mesh", nil)
	first := pod("gw-0", "10.0.0.1")
	leads(map[string]string{"gw-0": "10.0.0.1:15443"})
	if diff := cmp.Diff(map[string]string{"gw-0": "lb.example.org:443", "gw-1": "lb.example.org:444"}, r.fake.settings.Exposed); diff != "" {
		t.Error(diff)
	}
	controllertest.Delete(t, kube, first)
	pod("gw-1", "10.0.0.2")
	leads(map[string]string{"gw-1": "10.0.0.2:15443"})
	pod("gw-0", "10.0.0.3")
	leads(map[string]string{"gw-0": "10.0.0.3:15443", "gw-1": "10.0.0.2:15443"})
}

func TestAnIssuerThatWantsACommonNameGetsOne(t *testing.T) {
	r := newRig(t)
	r.create("mesh", nil)
	r.reconcile("mesh")
	r.issue()
	cert := &certmanager.Certificate{ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: api.CertificateGateway}}
	if !controllertest.Exists(t, kube, cert) || cert.Spec.CommonName != "" {
		t.Fatalf("by default: %+v", cert.Spec)
	}
	cert.Status.Conditions = []certmanager.CertificateCondition{
		{Type: certmanager.CertificateConditionReady, Status: cmmeta.ConditionFalse, Message: "Issuing certificate as Secret does not exist"},
		{Type: certmanager.CertificateConditionIssuing, Status: cmmeta.ConditionFalse, Message: "Vault failed to sign certificate: the common_name field is required"},
	}
	if err := kube.Status().Update(t.Context(), cert); err != nil {
		t.Fatal(err)
	}
	r.want("mesh", api.ConditionIdentityReady, metav1.ConditionFalse, api.ReasonCertificateNotReady, "Vault failed to sign", "spec.identity.commonName")
	r.update("mesh", func(s *api.MeshFederationSpec) { s.Identity.CommonName = "causeway.example.org" })
	r.reconcile("mesh")
	if !controllertest.Exists(t, kube, cert) || cert.Spec.CommonName != "causeway.example.org" {
		t.Errorf("%+v", cert.Spec)
	}
}

func TestTheRootOfAnIssuerWithoutCACrtComesFromTrustBundles(t *testing.T) {
	r := newRig(t)
	r.create("mesh", nil)
	r.reconcile("mesh")
	r.issue()
	for i := range 2 { // the second is a new root
		ca := identitytest.NewCA(t, trustDomain)
		cert, key := ca.Issue(r.self())
		r.secret(api.CertificateOperator, nil, cert, key)
		if i == 0 {
			r.want("mesh", api.ConditionIdentityReady, metav1.ConditionFalse, api.ReasonIdentityInvalid, "spec.trustBundles", trustDomain)
		}
		r.update("mesh", func(s *api.MeshFederationSpec) {
			s.TrustBundles = []api.TrustBundle{
				{TrustDomain: "other.example.org", PEM: string(identitytest.NewCA(t, "other.example.org").Bundle())},
				{TrustDomain: trustDomain, PEM: string(ca.Bundle())},
			}
		})
		r.want("mesh", api.ConditionIdentityReady, metav1.ConditionTrue, api.ReasonIssued)
		if s := r.fake.settings; !bytes.Equal(s.CertPEM, cert) || !bytes.Equal(s.Bundles[trustDomain], ca.Bundle()) {
			t.Error("the engine lacks the certificate or its root")
		}
		mounted := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: api.ConfigMapTrust}}
		if !controllertest.Exists(t, kube, mounted) || mounted.Data["ca.crt"] != string(ca.Bundle()) {
			t.Errorf("the gateways get %q", mounted.Data)
		}
	}
}
