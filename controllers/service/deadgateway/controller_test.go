package deadgateway

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS))
}

type fake struct{ view *reconcile.View }

func (fake) Subscribe() (<-chan struct{}, func()) { return nil, func() {} }
func (f fake) View() *reconcile.View              { return f.view }

func endpoints(addresses string) (out []discoveryv1.Endpoint) {
	for address := range strings.FieldsSeq(addresses) {
		out = append(out, discoveryv1.Endpoint{Addresses: []string{address}})
	}
	return out
}

func TestASilentGatewayIsTakenOutOnceAndNeverTheLast(t *testing.T) {
	const both = "10.0.0.1 10.0.0.2"
	namespace := controllertest.Namespace(t, kube, "shop")
	slice := func(name, manager, addresses string) *discoveryv1.EndpointSlice {
		s := &discoveryv1.EndpointSlice{AddressType: discoveryv1.AddressTypeIPv4, Endpoints: endpoints(addresses),
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{discoveryv1.LabelManagedBy: manager}}}
		controllertest.Create(t, kube, s)
		return s
	}
	ours, last, foreign := slice("ours", api.ManagedBy, both), slice("last", api.ManagedBy, "10.0.0.1 10.0.0.9"), slice("foreign", "other", both)
	v := &reconcile.View{}
	for address := range strings.FieldsSeq(both) {
		v.Gateways = append(v.Gateways, reconcile.GatewayView{GatewayReport: table.GatewayReport{Local: address}, Connected: true})
	}
	c := NewController(kube, fake{v})
	want := func(when string, s *discoveryv1.EndpointSlice, want string) {
		t.Helper()
		for _, request := range c.newlySilent(t.Context()) {
			if _, err := c.Reconcile(t.Context(), request); err != nil {
				t.Fatal(err)
			}
		}
		controllertest.Exists(t, kube, s)
		var got []string
		for _, e := range s.Endpoints {
			got = append(got, e.Addresses...)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: slice %s has %v, want %s", when, s.Name, got, want)
		}
	}
	putBack := func() {
		t.Helper()
		ours.Endpoints = endpoints(both)
		if err := kube.Update(t.Context(), ours); err != nil {
			t.Fatal(err)
		}
	}

	want("while both are heard", ours, both)
	v.Gateways[0].Silent = true
	want("in the silence", ours, "10.0.0.2")
	want("without a live gateway", last, "10.0.0.1 10.0.0.9")
	want("not ours", foreign, both)
	putBack()
	want("after the leader has put it back", ours, both)
	v.Gateways[0].Silent = false
	want("after its return", ours, both)
	v.Gateways[0].Silent = true
	want("in the next silence", ours, "10.0.0.2")
}

// refusing is a client whose patches fail in one namespace.
type refusing struct {
	client.Client
	namespace string
}

func (r refusing) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	if o.GetNamespace() == r.namespace {
		return errors.New("denied by a webhook")
	}
	return r.Client.Patch(ctx, o, patch, options...)
}

func TestARefusedSliceIsTriedAgainAndStopsNoOther(t *testing.T) {
	tenant, shop := controllertest.Namespace(t, kube, "tenant"), controllertest.Namespace(t, kube, "shop")
	for namespace, service := range map[string]string{tenant: "sorted-first", shop: "checkout"} {
		controllertest.Create(t, kube, &discoveryv1.EndpointSlice{AddressType: discoveryv1.AddressTypeIPv4, Endpoints: endpoints("10.0.1.1 10.0.1.2"), ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: "ours", Labels: map[string]string{discoveryv1.LabelManagedBy: api.ManagedBy, discoveryv1.LabelServiceName: service},
		}})
	}
	c := NewController(refusing{kube, tenant}, fake{&reconcile.View{Gateways: []reconcile.GatewayView{
		{GatewayReport: table.GatewayReport{Local: "10.0.1.1"}, Connected: true, Silent: true}, {GatewayReport: table.GatewayReport{Local: "10.0.1.2"}, Connected: true},
	}}})
	requests := c.newlySilent(t.Context())
	if len(requests) != 2 {
		t.Fatalf("requests: %v", requests)
	}
	for _, request := range requests {
		_, err := c.Reconcile(t.Context(), request) // an error has the queue try again
		slice := &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{Namespace: request.Namespace, Name: request.Name}}
		controllertest.Exists(t, kube, slice)
		if refused := request.Namespace == tenant; (err != nil) != refused || (len(slice.Endpoints) == 2) != refused {
			t.Errorf("%s: %v, with %d endpoints", request, err, len(slice.Endpoints))
		}
	}
}
