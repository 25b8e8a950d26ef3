package federation

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/membership"
	mesh "github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// joinRig is a newcomer, eu-west, and a real join server whose decisions the test makes.
type joinRig struct {
	*rig
	token   jointoken.Token
	founder *identitytest.CA
	storeCA *pki.Authority

	mu       sync.Mutex
	closed   bool
	refusal  error
	requests []join.Request
	history  rotation.History
}

func newJoinRig(t *testing.T) *joinRig {
	t.Helper()
	r := &joinRig{rig: newRig(t), founder: identitytest.NewCA(t, mesh.ClusterTrustDomain(controllertest.Federation, "us-east"))}
	var err error
	if r.storeCA, err = pki.NewAuthority("store"); err != nil {
		t.Fatal(err)
	}
	r.token = jointoken.Token{
		Federation: controllertest.Federation, Cluster: "eu-west", Region: "eu-west", Expires: r.at.Add(jointoken.DefaultLifetime),
		Inviter: jointoken.Inviter{Cluster: "us-east", TrustDomain: r.founder.Domain(), Bundle: string(r.founder.Bundle()), Addresses: []string{r.serve()}},
	}
	r.give()
	own := identitytest.NewCA(t, r.token.TrustDomain())
	cert, key := own.Issue(identity.ID{TrustDomain: own.Domain(), Federation: controllertest.Federation, Cluster: "eu-west", Role: identity.RoleOperator})
	r.secret(api.CertificateOperator, own.Bundle(), cert, key)
	r.create("prod", func(s *api.MeshFederationSpec) {
		s.Cluster, s.TrustDomain, s.PolicyStore = api.ClusterIdentity{Name: "eu-west", Region: "eu-west"}, string(own.Domain()), api.PolicyStore{}
		s.Join = &api.Join{TokenSecretRef: api.SecretReference{Name: "token"}}
	})
	return r
}

func (r *joinRig) serve() string {
	own := r.founder.Source(identity.ID{TrustDomain: r.founder.Domain(), Federation: controllertest.Federation, Cluster: "us-east", Role: identity.RoleOperator})
	server := join.NewServer(own, r, slog.New(slog.DiscardHandler))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for raw, err := l.Accept(); err == nil; raw, err = l.Accept() {
			if conn := tls.Server(raw, &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: server.ConfigFor}); conn.Handshake() == nil {
				server.Serve(context.Background(), conn)
			}
			_ = raw.Close()
		}
	}()
	return l.Addr().String()
}

func (r *joinRig) Live(context.Context, string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.closed
}

func (r *joinRig) Redeem(_ context.Context, _ string, _ identity.ID, request join.Request) (join.Welcome, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests = append(r.requests, request)
	key, err := pki.RequestedKey([]byte(request.StoreRequest))
	if err = errors.Join(err, r.refusal); err != nil {
		return join.Welcome{}, err
	}
	cert, err := r.storeCA.Certify(key, pki.Subject{CommonName: "eu-west"})
	return join.Welcome{
		Authors: []mesh.ClusterName{"us-east"}, Bundles: map[mesh.TrustDomain]string{r.founder.Domain(): string(r.founder.Bundle())},
		Locations: []join.Location{{Cluster: "us-east", Region: "us-east", Jurisdiction: "US"}},
		Store:     &join.StoreAccess{Endpoints: []string{"https://127.0.0.1:15443"}, ServerName: "store", CA: string(r.storeCA.CertPEM), Certificate: string(cert)},
	}, err
}

func (r *joinRig) inviter(closed bool, refusal error) (requests []join.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed, r.refusal = closed, refusal
	return slices.Clone(r.requests)
}

// give puts the token, with new credentials, into its Secret.
func (r *joinRig) give() {
	r.t.Helper()
	r.token.ID, r.token.Secret = jointoken.NewCredentials()
	text, err := r.token.Encode()
	if err != nil {
		r.t.Fatal(err)
	}
	r.giveText(text)
}

func (r *joinRig) giveText(text string) {
	r.dropSecret("token")
	controllertest.Create(r.t, kube, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: "token"}, StringData: map[string]string{api.JoinTokenKey: text}})
}

func (r *joinRig) refused(reason string, says ...string) {
	r.t.Helper()
	r.want("prod", api.ConditionJoined, metav1.ConditionFalse, reason, says...)
	if s := r.fake.settings; s.StoreCert != nil {
		r.t.Error("a cluster that is not admitted uses the store")
	}
}

// crashing fails every write of a Secret or a ConfigMap after the first few.
type crashing struct {
	client.Client
	writes int
}

func (c *crashing) survives(o client.Object) error {
	switch o.(type) {
	case *corev1.Secret, *corev1.ConfigMap:
		if c.writes--; c.writes < 0 {
			return errors.New("the operator has crashed")
		}
	}
	return nil
}

func (c *crashing) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	if err := c.survives(o); err != nil {
		return err
	}
	return c.Client.Create(ctx, o, options...)
}

func (c *crashing) Update(ctx context.Context, o client.Object, options ...client.UpdateOption) error {
	if err := c.survives(o); err != nil {
		return err
	}
	return c.Client.Update(ctx, o, options...)
}

func TestAJoinCanBeInterruptedAtEachWrite(t *testing.T) {
	for writes, name := range []string{"the key", "the store's status", "the store's Secret", "the membership"} {
		t.Run(name, func(t *testing.T) {
			r := newJoinRig(t)
			r.on(&crashing{kube, writes}, r.fake, r.namespace)
			if _, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKey{Name: "prod"}}); err == nil {
				t.Fatal("it was not interrupted")
			}
			r.on(kube, r.fake, r.namespace)
			r.want("prod", api.ConditionJoined, metav1.ConditionUnknown, api.ReasonPending, "us-east has accepted")
			redeemed := len(r.inviter(true, nil))

			r.dropSecret("token")
			r.fake = newFake()
			r.on(kube, r.fake, r.namespace)
			r.want("prod", api.ConditionJoined, metav1.ConditionUnknown, api.ReasonPending, "us-east has accepted")
			s := r.fake.settings
			if err := s.Validate(); err != nil || s.StoreCert == nil || len(s.StoreEndpoints) != 1 || s.Bundles[r.founder.Domain()] == nil ||
				!slices.Equal(s.Authors, []mesh.ClusterName{"us-east"}) || s.Locations["us-east"].Jurisdiction != "US" || len(r.inviter(true, nil)) != redeemed {
				t.Errorf("after a restart: %v, %+v", err, s)
			}
		})
	}
}

func TestJoinedSaysWhyATokenFails(t *testing.T) {
	r := newJoinRig(t)
	r.dropSecret("token")
	r.refused(api.ReasonSecretNotFound, "token create")
	r.giveText("causeway-join-v1.eyJpZCI6")
	r.refused(api.ReasonTokenInvalid, "truncated")
	r.token.Region = "eu-north"
	r.give()
	r.refused(api.ReasonTokenInvalid, `spec.cluster.region is "eu-west", and the token is for "eu-north"`)
	r.token.Region = "eu-west"

	for _, reason := range []join.Reason{join.TokenUsed, join.TokenExpired, join.TokenUnknown, join.NameTaken, join.NotAnAuthor} {
		r.inviter(false, join.Refuse(reason, "the remedy"))
		r.give()
		r.refused(string(reason), "the remedy")
	}
	r.inviter(false, errors.New("an address inside the inviter"))
	r.give()
	r.refused(api.ReasonInviterUnreachable, "cannot admit now", "see the log")

	r.inviter(true, nil)
	r.give()
	r.refused(api.ReasonInviterUnreachable, r.token.Inviter.Addresses[0])
	r.at = r.at.Add(membership.UnauthenticatedFor)
	r.refused(api.ReasonTokenUnknown, "do not know token")
	r.at = r.at.Add(time.Hour)
	r.refused(api.ReasonTokenExpired, "token create")

	r.delete("prod")
	if r.reconcile("prod"); r.get("prod") != nil || r.fake.unregistered != 0 {
		t.Error("a cluster that was never admitted does not leave at once")
	}
}
