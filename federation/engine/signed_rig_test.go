package engine

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/policystore/server"
	"github.com/causeway-mesh/causeway/federation/policystore/storetest"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/internal/polltest"
	"github.com/causeway-mesh/causeway/internal/testport"
)

const (
	fleetName  = "prod"
	fleetToken = "token"
	fleetLimit = 30 * time.Second
	// founder has admitted all others. reader is never an author.
	founder, reader federation.ClusterName = "a", "reader"
)

// fleet is a federation of leading engines on a real etcd that enforces their roles. They do not gossip.
type fleet struct {
	t        *testing.T
	storeCA  *pki.Authority
	endpoint string
	admin    *admin.Admin
	clusters map[federation.ClusterName]*fleetCluster
}

type fleetCluster struct {
	*Engine
	role     admin.Cluster
	ca       *identitytest.CA
	bundle   []byte // as all members have followed it
	settings Settings
	saved    *savedCopy
	epoch    uint64
	removed  bool
	stop     func()
}

// savedCopy is a policystore.Memory.
type savedCopy struct {
	mu   sync.Mutex
	data []byte
}

func (s *savedCopy) Recall(context.Context) ([]byte, time.Time, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.data, time.Now(), nil
}

func (s *savedCopy) Keep(_ context.Context, data []byte, _ time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if data != nil {
		s.data = data
	}
	return nil
}

// newFleet starts the founder, and clusters whose tokens have named only the founder as an author.
func newFleet(t *testing.T, coordinator federation.ClusterName, names ...federation.ClusterName) *fleet {
	f := &fleet{t: t, clusters: map[federation.ClusterName]*fleetCluster{}}
	f.startStore()
	for _, name := range names {
		ca := identitytest.NewCA(t, federation.ClusterTrustDomain(fleetName, name))
		c := &fleetCluster{ca: ca, bundle: ca.Bundle(), saved: &savedCopy{}, settings: f.storeUser(string(name))}
		c.role = admin.Cluster{Federation: fleetName, Name: name, Author: name == founder, Coordinator: name == coordinator}
		s := &c.settings
		s.Federation, s.Cluster, s.Region, s.TrustDomain, s.InstanceID = fleetName, name, "us", ca.Domain(), string(name)
		s.Authors, s.Initial = []federation.ClusterName{founder}, reconcile.Initial{Founder: name == founder, Authors: true}
		s.CertPEM, s.KeyPEM = ca.Issue(c.id())
		f.clusters[name] = c
		f.must(f.admin.AddCluster(t.Context(), c.role))
	}
	f.start(f.clusters[founder])
	for name, c := range f.clusters {
		if name == founder {
			continue
		}
		f.retry("admitting", func(ctx context.Context) error {
			return f.clusters[founder].Admit(ctx, federation.Admission{
				Author: founder, Cluster: name, Token: fleetToken, TrustDomain: c.ca.Domain(), Bundle: string(c.bundle),
				Location: federation.Location{Region: "us"}, InstanceID: string(name),
			}, 0)
		})
		f.start(c)
	}
	return f
}

func (c *fleetCluster) id() identity.ID {
	return identity.ID{TrustDomain: c.ca.Domain(), Federation: fleetName, Cluster: c.role.Name, Role: identity.RoleOperator}
}

func (f *fleet) startStore() {
	var err error
	f.storeCA, err = pki.NewAuthority("store")
	f.must(err)
	pair, err := f.storeCA.Issue(pki.Subject{CommonName: admin.ServerUser, Addrs: []netip.Addr{netip.MustParseAddr("127.0.0.1")}})
	f.must(err)
	file := func(data []byte) string {
		name := filepath.Join(f.t.TempDir(), "pem")
		f.must(os.WriteFile(name, data, 0o600))
		return name
	}
	cfg := server.DefaultConfig()
	cfg.DataDir, cfg.ListenClient = f.t.TempDir(), testport.Reserve(f.t)
	cfg.CertFile, cfg.KeyFile, cfg.ClientCAFile = file(pair.CertPEM), file(pair.KeyPEM), file(f.storeCA.CertPEM)
	storetest.Start(f.t, cfg)
	f.endpoint = "https://" + cfg.ListenClient
	f.admin, err = admin.Open(f.t.Context(), admin.Config{Endpoints: []string{f.endpoint}, TLS: f.rootTLS(), Say: func(string, ...any) {}})
	f.must(err)
	f.t.Cleanup(func() { _ = f.admin.Close() })
	f.must(f.admin.Init(f.t.Context(), admin.Init{Federations: []string{fleetName}}))
}

func (f *fleet) storeUser(name string) Settings {
	pair, err := f.storeCA.Issue(pki.Subject{CommonName: name})
	f.must(err)
	return Settings{StoreEndpoints: []string{f.endpoint}, StoreCA: f.storeCA.CertPEM, StoreCert: pair.CertPEM, StoreKey: pair.KeyPEM}
}

func (f *fleet) rootTLS() *tls.Config {
	config, err := f.storeUser(admin.RootUser).storeTLS()
	f.must(err)
	return config
}

// start runs a new leader in a cluster, and does for it what the charter's controller does.
func (f *fleet) start(c *fleetCluster) {
	e := New(DefaultConfig(), Deps{
		Identity: identity.NewSource(), Memory: c.saved, Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
		ListenGossip: func() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") },
		Dial:         func(context.Context, string) (net.Conn, error) { return nil, errors.ErrUnsupported },
		Publish:      func(table.Table) {}, Silence: func() {}, Superseded: func(uint64) {},
	})
	c.Engine = e
	c.epoch++
	e.SetEgressPorts(map[federation.ServicePort]routing.EgressPort{})
	f.configure(c)
	e.Lead(c.epoch)
	running := start(f.t.Context(), func(ctx context.Context) {
		defer start(ctx, func(ctx context.Context) { _ = e.Run(ctx) }).stop()
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			_ = e.KeepCharter(ctx) // what stays undone shows in the checks
		}
	})
	c.stop = running.stop
	f.t.Cleanup(c.stop)
}

// configure gives a cluster the bundles of today, as the rotation's controller does.
func (f *fleet) configure(c *fleetCluster) {
	first := f.clusters[founder]
	c.settings.Bundles = map[federation.TrustDomain][]byte{first.ca.Domain(): first.bundle, c.ca.Domain(): c.bundle}
	c.settings.Rotated = map[federation.ClusterName]RotatedBundle{}
	for name, other := range f.clusters {
		c.settings.Rotated[name] = RotatedBundle{Token: fleetToken, Bundle: string(other.bundle)}
	}
	f.must(c.Configure(c.settings))
}

// unrestricted is a client that signs as a cluster, may write every key, and ignores charters and removals.
func (f *fleet) unrestricted(c *fleetCluster, onChange func(policystore.State)) (s *policystore.Store, stop func()) {
	id := c.ca.Source(c.id())
	s, err := policystore.New(policystore.Config{Federation: fleetName, Cluster: c.role.Name, Endpoints: []string{f.endpoint}, TLS: f.rootTLS()},
		policystore.Deps{Certificate: id.Certificate, VerifyChain: id.VerifyRested, OnChange: onChange})
	f.must(err)
	running := start(f.t.Context(), func(ctx context.Context) { _ = s.Run(ctx) })
	polltest.Await(f.t, "the first read", func() bool { return s.Status().Connected })
	return s, running.stop
}

// coordinate writes records with a client, in an election that has no other candidate.
func (f *fleet) coordinate(s *policystore.Store, write func(context.Context, policystore.Leadership) error) {
	f.t.Helper()
	f.retry("writing a record", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, fleetLimit)
		defer cancel()
		err := errors.New("not elected")
		f.must(s.Lead(ctx, "test", func(ctx context.Context, l policystore.Leadership) {
			err = write(ctx, l)
			cancel()
		}))
		return err
	})
}

func (f *fleet) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleet) retry(what string, do func(context.Context) error) {
	f.t.Helper()
	polltest.Eventually(f.t, fleetLimit, func() string {
		if err := do(f.t.Context()); err != nil {
			return fmt.Sprintf("%s: %v", what, err)
		}
		return ""
	})
}
