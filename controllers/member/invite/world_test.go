package invite_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/invite"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// kube is a client of a real API server: the founder's.
var kube client.Client

func TestMain(m *testing.M) {
	os.Exit(controllertest.RunWith(m, &kube, controllertest.Causeway, controllertest.MCS))
}

const fed = controllertest.Federation

// cluster is one operator's engine. Its gossip listener stands in the place of its gateways.
type cluster struct {
	*engine.Engine
	name     federation.ClusterName
	ca       *identitytest.CA
	settings engine.Settings
	address  string
	// namespace holds what it keeps of the store.
	namespace string

	identity *identity.Source
	table    atomic.Pointer[table.Table]
	epoch    uint64
	stop     func()
}

// world is a federation on a real etcd, founded by us-east.
type world struct {
	t       *testing.T
	store   *controllertest.Store
	founder *cluster
	inviter *invite.Controller
	tokens  tokenstore.Store
	// ahead is how far the inviter's clock is ahead, in nanoseconds.
	ahead atomic.Int64
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{t: t, store: controllertest.NewStore(t)}
	w.founder = w.cluster("us-east", federation.ClusterTrustDomain(fed, "us-east"))
	w.founder.settings.Authors = []federation.ClusterName{"us-east"}
	w.founder.settings.Locations = map[federation.ClusterName]federation.Location{"us-east": {Region: "us-east", Jurisdiction: "US"}}
	f := &api.MeshFederation{ObjectMeta: metav1.ObjectMeta{Name: fed, Finalizers: []string{api.Finalizer}}, Spec: api.MeshFederationSpec{
		Federation: fed, Cluster: api.ClusterIdentity{Name: "us-east", Region: "us-east"}, TrustDomain: string(w.founder.ca.Domain()), IssuerRef: api.IssuerReference{Name: "ca"},
		PolicyStore: api.PolicyStore{Endpoints: []api.StoreEndpoint{api.StoreEndpoint(w.store.Endpoint())}, TLSSecretRef: api.SecretReference{Name: "store"}},
	}}
	controllertest.Create(t, kube, f)
	t.Cleanup(func() {
		if err := finalizer.Remove(context.Background(), kube, f); err != nil {
			t.Error(err)
		}
		if err := kube.Delete(context.Background(), f); err != nil {
			t.Error(err)
		}
	})
	w.start(w.founder)
	w.inviter = w.newInviter(w.founder, true)
	w.founder.ServeJoins(w.inviter)
	w.tokens = tokenstore.New(kube, kube, w.founder.namespace)
	w.sees(w.founder, "us-east")
	return w
}

func (w *world) newInviter(c *cluster, leads bool) *invite.Controller {
	return w.newInviterWith(kube, c, leads)
}

func (w *world) newInviterWith(cached client.Client, c *cluster, leads bool) *invite.Controller {
	elected := make(chan struct{})
	if leads {
		close(elected)
	}
	inviter := invite.NewController(invite.Deps{
		Client: cached, Reader: kube, Engine: c.Engine, Store: builtinstore.New(kube, kube, c.Engine, c.namespace, nil), Namespace: c.namespace, Elected: elected,
	})
	inviter.SetClock(func() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) })
	return inviter
}

// cluster prepares one with a new root, which it alone trusts so far.
func (w *world) cluster(name federation.ClusterName, domain federation.TrustDomain) *cluster {
	return w.clusterUnder(name, identitytest.NewCA(w.t, domain))
}

func (w *world) clusterUnder(name federation.ClusterName, ca *identitytest.CA) *cluster {
	c := &cluster{name: name, ca: ca, address: testport.Reserve(w.t), namespace: controllertest.Namespace(w.t, kube, string(name))}
	c.settings = engine.Settings{
		Federation: fed, Cluster: name, Region: federation.Region(name), TrustDomain: ca.Domain(), InstanceID: c.namespace,
		StoreEndpoints: []string{w.store.Endpoint()}, StoreCA: w.store.CA, StoreCert: w.store.CA, StoreKey: w.store.KeyPEM,
		Bundles:          map[federation.TrustDomain][]byte{ca.Domain(): ca.Bundle()},
		GatewayAddresses: []federation.GatewayAddress{{Instance: "gateway-0", Address: c.address}},
	}
	c.settings.CertPEM, c.settings.KeyPEM = ca.Issue(operator(ca, name))
	return c
}

func operator(ca *identitytest.CA, name federation.ClusterName) identity.ID {
	return identity.ID{TrustDomain: ca.Domain(), Federation: fed, Cluster: name, Role: identity.RoleOperator}
}

// start runs a new leading operator in a cluster.
func (w *world) start(c *cluster) {
	w.t.Helper()
	w.standBy(c)
	c.epoch++
	c.Lead(c.epoch)
}

func (w *world) standBy(c *cluster) {
	w.t.Helper()
	c.identity = identity.NewSource()
	c.table.Store(&table.Table{})
	cfg := engine.DefaultConfig()
	cfg.GatewayGrace = time.Millisecond // no gateway will connect
	c.Engine = engine.New(cfg, engine.Deps{
		Identity: c.identity, Memory: memory.New(kube, c.namespace),
		ListenGossip: func() (net.Listener, error) { return net.Listen("tcp", c.address) },
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		},
		Publish: func(t table.Table) { c.table.Store(&t) }, Silence: func() {}, Superseded: func(uint64) {},
		Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
	})
	c.SetEgressPorts(map[federation.ServicePort]routing.EgressPort{})
	w.configure(c)
	c.stop = runUntil(c.Run)
	w.t.Cleanup(c.stop)
}

func runUntil(run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = run(ctx) }) // a failure shows in what the test looks at
	return func() { cancel(); running.Wait() }
}

func (w *world) configure(c *cluster) {
	w.t.Helper()
	w.must(c.Configure(c.settings))
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// round repeats one that has lost a race for the store, as the controller's queue does.
func (w *world) round() {
	w.t.Helper()
	var err error
	controllertest.Await(w.t, "a round on a current state", func() bool {
		_, err = w.inviter.Reconcile(w.t.Context(), ctrl.Request{})
		return !errors.Is(err, policystore.ErrStale)
	})
	w.must(err)
}

func (w *world) create(name federation.ClusterName) (jointoken.Token, error) {
	w.round()
	return w.tokens.Create(w.t.Context(), tokenstore.Invitation{
		Cluster: name, Location: federation.Location{Region: federation.Region(name), Jurisdiction: "EU"}, Lifetime: jointoken.DefaultLifetime,
	}, time.Now().Add(time.Duration(w.ahead.Load())))
}

// invite returns a token that the founder's listener already takes.
func (w *world) invite(name federation.ClusterName) jointoken.Token {
	w.t.Helper()
	token, err := w.create(name)
	w.must(err)
	w.ahead.Add(int64(time.Second)) // the live tokens may be listed again
	controllertest.Await(w.t, "the founder's listener", func() bool { return w.founder.View().Gossip.Running })
	return token
}

func (w *world) newcomer(name federation.ClusterName) *cluster {
	return w.cluster(name, federation.ClusterTrustDomain(fed, name))
}

func (w *world) redeem(token jointoken.Token, c *cluster) (join.Welcome, error) {
	return join.Redeem(w.t.Context(), token, token.Inviter.Addresses[0], join.Newcomer{
		CertPEM: c.settings.CertPEM, KeyPEM: c.settings.KeyPEM, Bundle: c.ca.Bundle(), InstanceID: c.settings.InstanceID, Region: c.settings.Region, Installation: c.namespace,
	})
}

// join admits a new cluster, and runs it with what the welcome says.
func (w *world) join(name federation.ClusterName) (*cluster, jointoken.Token) {
	w.t.Helper()
	token := w.invite(name)
	return w.joinWith(token, w.newcomer(name)), token
}

// joinWith redeems a token, again while the inviter is unavailable, as an operator does.
func (w *world) joinWith(token jointoken.Token, c *cluster) *cluster {
	w.t.Helper()
	var welcome join.Welcome
	controllertest.Await(w.t, "the admission", func() (admitted bool) {
		var err error
		welcome, err = w.redeem(token, c)
		if refusal, ok := errors.AsType[*join.RefusalError](err); !ok || refusal.Reason != join.Unavailable {
			w.must(err)
		}
		return err == nil
	})
	c.settings.Authors, c.settings.Locations = welcome.Authors, map[federation.ClusterName]federation.Location{}
	initial := reconcile.Initial{Authors: true, Charter: welcome.Charter, Domains: map[federation.TrustDomain]bool{}, Locations: map[federation.ClusterName]bool{}}
	for td, pem := range welcome.Bundles {
		c.settings.Bundles[td], initial.Domains[td] = []byte(pem), true
	}
	for _, l := range welcome.Locations {
		c.settings.Locations[l.Cluster], initial.Locations[l.Cluster] = federation.Location{Region: l.Region, Jurisdiction: l.Jurisdiction}, true
	}
	c.settings.Initial = initial
	w.start(c)
	w.sees(c, c.name)
	w.sees(w.founder, c.name)
	w.round()
	return c
}

func (c *cluster) member(name federation.ClusterName) (federation.Member, bool) {
	for m := range c.View().Registered() {
		if m.Name == name {
			return m, true
		}
	}
	return federation.Member{}, false
}

func (w *world) sees(c *cluster, name federation.ClusterName) {
	w.t.Helper()
	controllertest.Await(w.t, string(c.name)+" to know "+string(name), func() bool { _, ok := c.member(name); return ok })
}

// catchesUp waits until a cluster has judged all that the store holds now.
func (w *world) catchesUp(c *cluster) {
	w.t.Helper()
	marker := federation.ServiceName{Namespace: "marker", Name: controllertest.Namespace(w.t, kube, "marker")}
	controllertest.Await(w.t, "an export of the founder", func() bool {
		_, err := w.founder.SetExport(w.t.Context(), federation.Export{Cluster: w.founder.name, Service: marker})
		return err == nil
	})
	controllertest.Await(w.t, string(c.name)+" to catch up", func() bool { return c.View().Exports[marker] != nil })
}
