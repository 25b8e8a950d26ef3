package engine

import (
	"context"
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// gossipMember is this replica's part in gossip. The leader is the cluster's one member. A standby
// follows the leader's health records, so that it knows them when it takes over.
//
// Only rounds and changes of role use it, under Engine.mu.
type gossipMember struct {
	*shared
	store    *storeClient
	gateways *gatewayRegistry

	joined   *memberSession
	followed *followerSession // while not leading, and afterwards until its records have been taken over
	failure  string
}

type memberSession struct {
	running
	gossip   *gossip.Gossip
	settings Settings
}

type followerSession struct {
	running
	follower *gossip.Follower
	settings Settings
}

// gossip is the cluster's member; nil without one. That of a federation that was left does not count,
// though it may not have been stopped yet.
func (m *gossipMember) gossip(r *role) *gossip.Gossip {
	if m.joined == nil || r.settings == nil {
		return nil
	}
	return m.joined.gossip
}

// mayJoin says whether no other cluster holds our name: we would speak for that one. The store tells,
// and is waited for as long as endpoints are.
func (m *gossipMember) mayJoin(r *role, stored storeSnapshot) bool {
	return stored.nameConflict(r) == "" && (stored.state != nil || m.now()-r.configured > m.cfg.LoadTimeout)
}

// join makes a leader the cluster's member, once it has an identity.
func (m *gossipMember) join(ctx context.Context, r *role) {
	stored := m.store.snapshot()
	if m.joined != nil || !m.mayJoin(r, stored) || !m.deps.Identity.Ready() {
		return
	}
	m.failure = ""
	listener, err := m.deps.ListenGossip()
	if err != nil {
		m.failure = err.Error()
		return
	}
	cfg := gossip.DefaultConfig()
	cfg.Federation, cfg.Cluster, cfg.Epoch = r.settings.Federation, r.settings.Cluster, r.epoch
	cfg.OutboundOnly = r.settings.outboundOnly()
	if own := m.gateways.advertised(r, stored.members()[cfg.Cluster].Gateways, m.cfg.GatewayGrace, m.now()); len(own) > 0 {
		cfg.Advertise = own[0].Address
	}
	var follower *gossip.Follower
	if m.followed != nil {
		follower = m.followed.follower
	}
	registry, trust := newRegistry(), m.trust(r)
	g, err := gossip.New(cfg, gossip.Deps{
		Listener: listener, ServerTLS: m.withJoins(trust.serverTLS()), Join: m.serveJoin, ClientTLS: trust.peerTLS, Start: m.start,
		Certificate: m.deps.Identity.Certificate, VerifyChain: trust.verifyMember,
		Dial: m.deps.Dial, Race: m.deps.Race, PeerCluster: peerCluster, Superseded: m.deps.Superseded, Follower: follower,
		Log: m.deps.Log.With("room", "gossip"), Metrics: registry,
	})
	if err != nil {
		_ = listener.Close()
		m.failure = err.Error()
		return
	}
	g.SetPeers(r.spec.GossipPeers(stored.state))
	m.metrics.gossip.set(registry)
	m.joined = &memberSession{gossip: g, settings: *r.settings, running: start(ctx, func(ctx context.Context) { m.run(ctx, g) })}
	m.followed = nil
}

func (m *gossipMember) run(ctx context.Context, g *gossip.Gossip) {
	forward := start(ctx, func(ctx context.Context) {
		for {
			select {
			case <-ctx.Done():
				return
			case <-g.Changed():
				m.touch()
			}
		}
	})
	defer forward.stop()
	if err := g.Run(ctx); err != nil && ctx.Err() == nil {
		m.deps.Log.Error("gossip has stopped, starting it again", "error", err)
	}
	m.touch()
}

// follow makes a standby follow its leader. It reaches the leader as other clusters do: through the
// gateways, which pass gossip on to whichever replica leads.
func (m *gossipMember) follow(ctx context.Context, r *role) {
	if m.followed != nil || m.joined != nil || !m.deps.Identity.Ready() {
		return
	}
	cfg := gossip.DefaultConfig()
	cfg.Federation, cfg.Cluster = r.settings.Federation, r.settings.Cluster
	registry, trust, dial := newRegistry(), m.trust(r), m.deps.DialLocal
	if dial == nil {
		dial = m.deps.Dial
	}
	f, err := gossip.NewFollower(cfg, gossip.FollowerDeps{
		Addresses: func() []string { return m.gateways.addresses(m.role.Load().spec, m.now()) },
		Dial:      dial, TLS: trust.leaderTLS(), VerifyChain: trust.verifyFollowed, Start: m.start,
		Log: m.deps.Log.With("room", "gossip"), Metrics: registry,
	})
	if err != nil {
		m.failure = err.Error()
		return
	}
	m.metrics.gossip.set(registry)
	m.followed = &followerSession{follower: f, settings: *r.settings, running: start(ctx, func(ctx context.Context) {
		_ = f.Run(ctx) // ends with ctx, and without an error
	})}
}

func (m *gossipMember) trust(r *role) gossipTrust {
	return gossipTrust{identity: m.deps.Identity, federation: r.settings.Federation, self: r.settings.Cluster, known: m.known}
}

// known says whether a cluster is a member or a seed, of that trust domain. Handshakes call it.
func (m *gossipMember) known(c federation.ClusterName, td federation.TrustDomain) bool {
	stored := m.store.snapshot()
	if _, removed := stored.removed()[c]; removed {
		return false // though it may be a seed
	}
	if member, ok := stored.members()[c]; ok {
		return member.TrustDomain == td
	}
	settings := m.role.Load().settings
	if settings == nil {
		return false
	}
	seed, ok := settings.seedDomain(c)
	return ok && seed == td
}

// outdated takes the sessions off that have to stop.
func (m *gossipMember) outdated(r *role) []running {
	var out []running
	if s := m.joined; s != nil && (!r.leads() || m.store.snapshot().nameConflict(r) != "" || s.ended() || !s.settings.sameSeat(*r.settings) ||
		s.settings.outboundOnly() != r.settings.outboundOnly()) {
		out, m.joined = append(out, s.running), nil
	}
	switch f := m.followed; {
	case f == nil:
	case r.settings == nil || !f.settings.sameSeat(*r.settings) || r.epoch == 0 && f.ended():
		out, m.followed = append(out, f.running), nil
	case r.epoch != 0 && !f.ended():
		out = append(out, f.running) // its records are kept for join
	}
	if len(out) > 0 {
		m.metrics.gossip.set(nil)
	}
	return out
}

func (m *gossipMember) status(r *role, stored storeSnapshot) reconcile.GossipStatus {
	switch {
	case r.settings == nil:
		return reconcile.GossipStatus{Reason: "NotConfigured", Message: "no MeshFederation is in force"}
	case r.epoch == 0 && m.followed == nil:
		return reconcile.GossipStatus{Reason: "NotLeading", Message: "another replica leads; waiting for the operator's certificate to follow it"}
	case r.epoch == 0:
		return reconcile.GossipStatus{Reason: "NotLeading", Message: fmt.Sprintf("another replica leads; this one has the health records of %d clusters", m.followed.follower.Held())}
	case stored.ownRemoval(r.settings) != "":
		return reconcile.GossipStatus{Reason: "Removed", Message: "not joining gossip: this cluster was removed from the federation"}
	case stored.nameConflict(r) != "":
		return reconcile.GossipStatus{Reason: "NameConflict", Message: "not joining gossip: another cluster has this cluster's name"}
	case m.joined == nil && !m.mayJoin(r, stored):
		return reconcile.GossipStatus{Reason: "Pending", Message: "waiting for the policy store to say whether our name is free"}
	case m.joined == nil && m.failure != "":
		return reconcile.GossipStatus{Reason: "Failed", Message: m.failure}
	case m.joined == nil:
		return reconcile.GossipStatus{Reason: "NoIdentity", Message: "waiting for the operator's certificate"}
	}
	return reconcile.GossipStatus{Running: true, Epoch: r.epoch, Reason: "Running"}
}
