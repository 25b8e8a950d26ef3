package rotation

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// kube is a client of a real API server.
var kube client.Client

func TestMain(m *testing.M) { os.Exit(controllertest.Run(m, &kube)) }

// rig is the controller of a federation's only cluster, on a real engine and store.
type rig struct {
	*Controller
	t        *testing.T
	cli      Client
	settings engine.Settings
	ca       *identitytest.CA
}

func newRig(t *testing.T, issuer string) *rig {
	t.Helper()
	store, namespace := controllertest.NewStore(t), controllertest.Namespace(t, kube, "system")
	r := &rig{t: t, cli: NewClient(kube, namespace), ca: identitytest.NewCA(t, "mesh.example.org")}
	f := &api.MeshFederation{ObjectMeta: metav1.ObjectMeta{Name: "mesh", Finalizers: []string{api.Finalizer}}, Spec: api.MeshFederationSpec{
		Federation: controllertest.Federation, Cluster: api.ClusterIdentity{Name: "us-east", Region: "us-east"}, TrustDomain: string(r.ca.Domain()),
		IssuerRef:   api.IssuerReference{Name: issuer},
		PolicyStore: api.PolicyStore{Endpoints: []api.StoreEndpoint{api.StoreEndpoint(store.Endpoint())}, TLSSecretRef: api.SecretReference{Name: "store"}},
	}}
	controllertest.Create(t, kube, f)
	t.Cleanup(func() {
		if err := errors.Join(finalizer.Remove(context.Background(), kube, f), kube.Delete(context.Background(), f)); err != nil {
			t.Error(err)
		}
	})
	r.settings = engine.Settings{
		Federation: controllertest.Federation, Cluster: "us-east", Region: "us-east", TrustDomain: r.ca.Domain(), InstanceID: controllertest.Instance,
		StoreEndpoints: []string{store.Endpoint()}, StoreCA: store.CA, StoreCert: store.CA, StoreKey: store.KeyPEM,
		Bundles: map[federation.TrustDomain][]byte{r.ca.Domain(): r.ca.Bundle()},
	}
	r.settings.CertPEM, r.settings.KeyPEM = r.ca.Issue(identity.ID{TrustDomain: r.ca.Domain(), Federation: controllertest.Federation, Cluster: "us-east", Role: identity.RoleOperator})
	if err := Apply(t.Context(), kube, namespace, f, &r.settings); err != nil {
		t.Fatal(err)
	}
	e, _ := controllertest.NewEngine(t, 1)
	r.Controller = NewController(Deps{Client: kube, Reader: kube, Events: events.NewFakeRecorder(100), Engine: e, Namespace: namespace})
	r.registered("a")
	r.reconcile()
	return r
}

// registered has the cluster register again, in another zone, and returns the statement that it has then published.
func (r *rig) registered(zone federation.Zone) (s rotation.Statement) {
	r.t.Helper()
	r.settings.Zone = zone
	if err := r.deps.Engine.Configure(r.settings); err != nil {
		r.t.Fatal(err)
	}
	controllertest.Await(r.t, "the registration in the zone "+string(zone), func() bool {
		view := r.deps.Engine.View()
		if len(view.Members) == 0 || !view.Store.Connected {
			return false
		}
		s, _ = rotation.ParseStatement(view.Members[0].Trust)
		return view.Members[0].Zone == zone
	})
	return s
}

// reconcile runs a round, and returns the rotation as it is saved afterwards.
func (r *rig) reconcile() Rotation {
	r.t.Helper()
	_, err := r.Reconcile(r.t.Context(), ctrl.Request{})
	status, unread := r.cli.Status(r.t.Context())
	if err := errors.Join(err, unread); err != nil {
		r.t.Fatal(err)
	}
	return status.Rotation
}

func TestOnlyTheChartsRootIsRenewedAndOnlyWhenDue(t *testing.T) {
	for issuer, want := range map[string]rotation.Kind{chartIssuer: rotation.Root, "the-users-own": ""} {
		t.Run(issuer, func(t *testing.T) {
			r := newRig(t, issuer)
			root := rotation.Certificates(r.ca.Bundle())[0]
			at := func(percent time.Duration) Rotation {
				r.now = func() time.Time { return root.NotBefore.Add(root.NotAfter.Sub(root.NotBefore) / 100 * percent) }
				return r.reconcile()
			}
			if got := at(74); got.Kind != "" {
				t.Errorf("at 74 %% of the root's life: %+v", got)
			}
			if got := at(76); got.Kind != want {
				t.Errorf("at 76 %% of the root's life: %+v, want the kind %q", got, want)
			}
		})
	}
}

// afterStatusRead calls then once, as soon as the controller has read its status.
type afterStatusRead struct {
	client.Reader
	then func()
}

func (a *afterStatusRead) Get(ctx context.Context, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
	err := a.Reader.Get(ctx, key, into, opts...)
	if then := a.then; then != nil && key.Name == ConfigMapStatus {
		a.then = nil
		then()
	}
	return err
}

func TestARotationThatIsAbortedDuringARoundIsNotAnnounced(t *testing.T) {
	r := newRig(t, "ca")
	start := func() {
		if _, err := r.cli.Start(t.Context(), Request{Kind: rotation.Leaf}, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	start()
	r.reader = &afterStatusRead{Reader: kube, then: func() {
		if err := r.cli.Abort(t.Context(), rotation.Leaf); err != nil {
			t.Error(err)
		}
	}}
	r.reconcile()
	if s := r.registered("b"); s.Kind != "" {
		t.Errorf("the others are told of the phase %s, which was never saved", s.Phase)
	}
	if got := r.reconcile(); got.Phase != rotation.Aborted {
		t.Fatalf("after the abort: %+v", got)
	}

	start()
	saved := r.reconcile()
	if s := r.registered("c"); s.Kind != rotation.Leaf || s.Phase != saved.Phase {
		t.Errorf("without an abort the others are told %+v of %+v", s, saved)
	}
}
