package engine

import (
	"context"
	"errors"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine/coordinator"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// storeClient runs the policy store's client while this replica leads, keeps what it has read, and
// registers the cluster.
type storeClient struct {
	*shared
	source coordinator.Source
	local  *localCache

	mu      sync.Mutex
	session *storeSession // nil without a client
	// state is the last one read, or kept by an earlier leader; synced says that it has been read in full.
	// Both are of this leader term, and stay when the store is lost.
	state    *policystore.State
	synced   bool
	register registration
}

// storeSession is one client, with the settings that it was made for.
type storeSession struct {
	running
	client   *policystore.Store
	settings Settings
	// registered says that Register has succeeded on this client. Only then does it know which keys are
	// ours and can withdraw them.
	registered bool
	// resign ends the session's part in the coordinators' elections.
	resign context.CancelFunc
}

// storeSnapshot is a storeClient at one moment.
type storeSnapshot struct {
	client   *policystore.Store
	state    *policystore.State
	synced   bool
	register registration
}

func (c *storeClient) snapshot() storeSnapshot {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := storeSnapshot{state: c.state, synced: c.synced, register: c.register}
	if c.session != nil {
		s.client = c.session.client
	}
	return s
}

// connect starts a client, unless there is one or a certificate is missing.
func (c *storeClient) connect(ctx context.Context, r *role) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.session != nil {
		return
	}
	tlsConfig, err := r.settings.storeTLS()
	if err != nil || tlsConfig == nil {
		return // the status says so
	}
	if !c.cfg.UnsealedStore && !c.deps.Identity.Ready() {
		return // without our bundles no value could be verified, and all would seem to be gone
	}
	cfg := policystore.DefaultConfig()
	cfg.Federation, cfg.Cluster = r.settings.Federation, r.settings.Cluster
	cfg.Endpoints, cfg.TLS = r.settings.StoreEndpoints, tlsConfig
	cfg.Unsealed = c.cfg.UnsealedStore
	cfg.Charter = c.admissions.heldCharter()
	registry, session, id := newRegistry(), &storeSession{settings: *r.settings}, c.deps.Identity
	session.client, err = policystore.New(cfg, policystore.Deps{
		Log: c.deps.Log.With("room", "policystore"), Metrics: registry,
		Certificate: id.Certificate, VerifyChain: id.VerifyRested, TrustChanged: id.Changed, Domain: c.domain, Retiring: id.Retiring,
		Memory: c.deps.Memory, Dial: c.deps.DialStore, OnChange: func(s policystore.State) { c.checkEpoch(c.learn(session, s)) },
		Admit: func(stored []federation.Admission, registered map[federation.ClusterName]federation.TrustDomain) (map[federation.ClusterName]federation.Admission, bool) {
			return c.admissions.learn(cfg.Federation, stored, registered)
		},
		Charter:  func(charter federation.Charter) { c.admissions.follow(cfg.Federation, charter) },
		MayAmend: func(author federation.ClusterName) bool { return c.admissions.chartered().MayAuthor(author) },
		MayRemove: func(author, cluster federation.ClusterName) bool {
			return c.admissions.mayRemove(cfg.Federation, author, cluster)
		},
	})
	if err != nil {
		c.register.failure = err.Error()
		return
	}
	c.metrics.store.set(registry)
	c.session = session
	electable, resign := context.WithCancel(ctx)
	session.resign = resign
	session.running = start(ctx, func(ctx context.Context) {
		defer resign()
		c.run(ctx, electable, session.client)
	})
}

func (c *storeClient) run(ctx, electable context.Context, client *policystore.Store) {
	coordinating := start(electable, func(ctx context.Context) { coordinator.Run(ctx, client, c.source, c.deps.Log) })
	defer context.AfterFunc(ctx, coordinating.cancel)() // its leases are revoked while the client still runs
	defer coordinating.stop()
	if err := client.Run(ctx); err != nil && ctx.Err() == nil {
		c.deps.Log.Error("policy store client has ended", "error", err)
	}
	c.touch()
}

// outdated takes the client off if it has to stop. A replica that does not lead forgets what it has
// read: it may lead again much later.
func (c *storeClient) outdated(r *role) []running {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.epoch == 0 {
		c.state, c.synced = nil, false
	}
	s := c.session
	if s == nil || r.leads() && !s.ended() && s.settings.sameStore(*r.settings) {
		return nil
	}
	c.session = nil
	c.metrics.store.set(nil)
	return []running{s.running}
}

// forget drops what was read of a federation that has been left.
func (c *storeClient) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state, c.synced = nil, false
}

// learn takes a state from the client in use; one that is being stopped may still deliver one. It
// returns the epoch with which our cluster is registered.
func (c *storeClient) learn(from *storeSession, s policystore.State) (epoch uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	settings := c.role.Load().settings
	if c.session != from || settings == nil {
		return 0
	}
	if _, removed := s.Removed[settings.Cluster]; removed {
		from.resign()
	}
	if s.Kept && c.state != nil {
		return 0 // what we hold is newer: it was read in this term
	}
	c.state, c.synced = &s, c.synced || !s.Kept
	c.touch()
	if own := s.Members[settings.Cluster]; own.InstanceID == settings.InstanceID {
		return own.Epoch
	}
	return 0
}

// domain is a cluster's trust domain by our settings: our own, or that of a seed that names one. No
// registration can override it.
func (c *storeClient) domain(cluster federation.ClusterName) (federation.TrustDomain, bool) {
	settings := c.role.Load().settings
	if settings == nil {
		return "", false
	}
	if cluster == settings.Cluster {
		return settings.TrustDomain, true
	}
	for _, seed := range settings.Seeds {
		if seed.Cluster == cluster && seed.TrustDomain != "" {
			return seed.TrustDomain, true
		}
	}
	return "", false
}

// writer returns the client if we may write: not while another cluster holds our name, whose keys these
// would be.
func (c *storeClient) writer() (*policystore.Store, error) {
	s, settings := c.snapshot(), c.role.Load().settings
	if s.client == nil || settings == nil { // the settings go before the client does
		return nil, ErrNoStore
	}
	if why := s.ownRemoval(settings); why != "" {
		return nil, errors.New(why)
	}
	if s.register.conflict != "" {
		return nil, errors.New(s.register.conflict)
	}
	if m, ok := s.members()[settings.Cluster]; !ok || m.InstanceID != settings.InstanceID {
		return nil, errors.New("this cluster is not registered in the federation yet")
	}
	return s.client, nil
}

func (s storeSnapshot) members() map[federation.ClusterName]federation.Member {
	if s.state == nil {
		return nil
	}
	return s.state.Members
}

// nameConflict says which cluster holds our name: as the store answered when we registered, or as it
// shows before we have. A removed cluster has lost its name too, and stops in the same way.
func (s storeSnapshot) nameConflict(r *role) string {
	if why := s.ownRemoval(r.settings); why != "" {
		return why
	}
	if s.register.conflict != "" || r.settings == nil {
		return s.register.conflict
	}
	m, ok := s.members()[r.settings.Cluster]
	if !ok || m.InstanceID == r.settings.InstanceID {
		return ""
	}
	return policystore.NameTaken(r.settings.Federation, m.Name, m.InstanceID, r.settings.InstanceID).Error()
}

// status says why there is no client, or else what the client has reported in st.
func (s storeSnapshot) status(r *role, st policystore.Status) reconcile.StoreStatus {
	switch {
	case r.settings == nil:
		return reconcile.StoreStatus{Reason: "NotConfigured", Message: "no MeshFederation is in force"}
	case s.client == nil && r.epoch == 0:
		return reconcile.StoreStatus{Reason: "NotSynced", Message: "standing by: only the leading replica reads the policy store"}
	case s.client == nil && r.settings.StoreCert != nil:
		return reconcile.StoreStatus{Reason: "NotSynced", Message: "waiting for the operator's certificate, with which the store's values are signed and verified"}
	case s.client == nil:
		return reconcile.StoreStatus{Reason: "NotConfigured", Message: "the store's client certificate is missing"}
	}
	return reconcile.StoreStatus{Connected: st.Connected, Reason: string(st.Reason), Message: st.Message, Revision: st.Revision, Age: st.Age, Warning: r.settings.StoreWarning}
}
