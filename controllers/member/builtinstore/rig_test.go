package builtinstore

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/policystore/server"
	"github.com/causeway-mesh/causeway/federation/policystore/storetest"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// These tests have one API server, with a namespace for each cluster, and a real member. The chart,
// cert-manager, gateways and growth are tested in cmd/internal/storegrow.
var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// ownFederation shows a cluster its own MeshFederation, which is named like its namespace.
type ownFederation struct {
	client.Client
	name string
}

func (o ownFederation) List(ctx context.Context, list client.ObjectList, _ ...client.ListOption) error {
	return o.Client.List(ctx, list, client.MatchingFields{"metadata.name": o.name})
}

// rig is a founder us-east with its member, whose own port stands for its gateways.
type rig struct {
	t       *testing.T
	view    reconcile.View
	founder *cluster
	ca      *pki.Authority
	member  server.Config
	stop    func()
}

type cluster struct {
	*Store
	owner *api.MeshFederation
}

func (r *rig) View() *reconcile.View { return &r.view }

func newRig(t *testing.T) *rig {
	t.Helper()
	r := &rig{t: t, ca: must(pki.NewAuthority("store"))}
	r.founder = r.cluster("us-east")
	dir := t.TempDir()
	pair := must(r.ca.Issue(pki.Subject{CommonName: admin.ServerUser, DNSNames: []string{federation.StoreServerName("prod")}}))
	r.member = server.Config{
		Name: "us-east", Federation: "prod", ListenClient: testport.Reserve(t), ListenPeer: testport.Reserve(t),
		CertFile: filepath.Join(dir, keyCert), KeyFile: filepath.Join(dir, keyKey), ClientCAFile: filepath.Join(dir, keyCA),
	}
	root := must(r.ca.Issue(pki.Subject{CommonName: admin.RootUser}))
	err := errors.Join(
		os.WriteFile(r.member.CertFile, pair.CertPEM, 0o600), os.WriteFile(r.member.KeyFile, pair.KeyPEM, 0o600), os.WriteFile(r.member.ClientCAFile, r.ca.CertPEM, 0o600),
		r.founder.writeKeyPair(t.Context(), SecretCA, nil, keyPair{r.ca.CertPEM, r.ca.CertPEM, r.ca.KeyPEM}),
		r.founder.writeKeyPair(t.Context(), SecretRoot, nil, keyPair{r.ca.CertPEM, root.CertPEM, root.KeyPEM}),
		r.founder.ensureConfigMap(t.Context(), Name, nil, map[string]string{"ROLE": string(Founder), "ENDPOINT": "https://" + r.member.ListenClient}),
	)
	if err != nil {
		t.Fatal(err)
	}
	r.register(r.member.ListenClient)
	r.startEmpty()
	return r
}

// register sets the founder's gateways.
func (r *rig) register(addresses ...string) {
	r.view.Members = []reconcile.MemberView{engineMember("us-east", addresses...)}
}

func engineMember(name federation.ClusterName, addresses ...string) reconcile.MemberView {
	m := federation.Member{Name: name, Region: federation.Region(name)}
	for _, a := range addresses {
		m.Gateways = append(m.Gateways, federation.GatewayAddress{Address: a})
	}
	return reconcile.MemberView{Member: m}
}

// startEmpty starts the member on a new volume.
func (r *rig) startEmpty() {
	r.member.DataDir = r.t.TempDir()
	r.stop = storetest.Start(r.t, r.member)
}

func (r *rig) cluster(name string) *cluster {
	namespace := controllertest.Namespace(r.t, kube, name)
	owner := &api.MeshFederation{ObjectMeta: metav1.ObjectMeta{Name: namespace, Finalizers: []string{api.Finalizer}}, Spec: api.MeshFederationSpec{
		Federation: "prod", Cluster: api.ClusterIdentity{Name: name, Region: "somewhere"}, TrustDomain: "mesh.example.org",
		IssuerRef: api.IssuerReference{Name: "causeway"}, Authority: &api.Authority{Authors: []api.ClusterName{"us-east"}},
		Join: &api.Join{TokenSecretRef: api.SecretReference{Name: "token"}},
	}}
	controllertest.Create(r.t, kube, owner)
	return &cluster{Store: New(kube, ownFederation{kube, namespace}, r, namespace, nil), owner: owner}
}

// join enrols a new cluster, and lets it keep the answer.
func (r *rig) join(name federation.ClusterName) *cluster {
	r.t.Helper()
	c, key := r.cluster(string(name)), must(pki.NewKey())
	enrolment, err := r.founder.Enrol(r.t.Context(), name, must(pki.NewRequest(key, string(name))))
	if err == nil {
		err = Keep(r.t.Context(), kube, c.namespace, c.owner, key, enrolment)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

func (c *cluster) reconcile(t *testing.T) Status {
	t.Helper()
	if _, err := c.Reconcile(t.Context(), ctrl.Request{}); err != nil {
		t.Fatal(err)
	}
	return must(ReadStatus(t.Context(), kube, c.namespace))
}

// as connects with the certificate of a cluster's Secret.
func (r *rig) as(c *cluster, secret string) *admin.Admin {
	trust := must(must(c.keyPair(r.t.Context(), secret)).tls(federation.StoreServerName("prod")))
	a, err := admin.Connect(r.t.Context(), admin.Config{Endpoints: []string{r.member.ListenClient}, TLS: trust})
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = a.Close() })
	return a
}

func (r *rig) mayRead(c *cluster) bool {
	_, err := r.as(c, SecretClient).Credentials(r.t.Context(), "prod", "us-east")
	return err == nil
}

func (c *cluster) clientSecret(t *testing.T) *corev1.Secret {
	t.Helper()
	var s corev1.Secret
	if err := c.get(t.Context(), SecretClient, &s); err != nil {
		t.Fatal(err)
	}
	return &s
}

// forgetRevocations makes the store what it was before any key was revoked, as a restore would.
func (r *rig) forgetRevocations() {
	root := r.as(r.founder, SecretRoot)
	for key := range must(root.Directory(r.t.Context(), "prod")).Revoked {
		if err := root.SetRevoked(r.t.Context(), "prod", key, time.Time{}); err != nil {
			r.t.Fatal(err)
		}
	}
}
