package builtinstore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/internal/inforce"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/hostdial"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Engine is what this package asks of federation/engine: the members' registrations.
type Engine interface {
	View() *reconcile.View
}

// Store is the built-in store as one cluster's leading operator works with it. It is also the controller.
type Store struct {
	objects
	engine Engine
	now    func() time.Time
	dial   func(ctx context.Context, address string) (net.Conn, error) // nil is TCP

	// mu makes rounds, enrolments and removals take turns, so that a round brings no removed user back.
	mu       sync.Mutex
	applied  applied
	madeRoom time.Time // when MakeRoom last worked

	// probed is the latest result of ProbeVoters; nil before the first.
	probed atomic.Pointer[map[federation.ClusterName]bool]
}

// New starts nothing. reader must not cache. A manager has one Store. A nil dialer dials the store's members directly.
func New(c client.Client, reader client.Reader, e Engine, namespace string, dialer hostdial.Connector) *Store {
	s := &Store{objects: objects{client: c, reader: reader, namespace: namespace}, engine: e, now: time.Now}
	if dialer != nil {
		s.dial = dialer.Dial
	}
	return s
}

// errOtherStore ends a round in a cluster whose Secret is no longer that of the built-in store.
var errOtherStore = errors.New("the Secret is another store's")

// round is one look at the store, with what it was decided from.
type round struct {
	*Store
	owner      *api.MeshFederation
	federation string
	self       federation.ClusterName
	cfg        Config
	status     Status
	view       *reconcile.View
	registered map[federation.ClusterName]federation.Member
	rewound    bool // the engine has found the store restored or replaced
	removed    map[federation.ClusterName]policystore.Removed

	// These are set by connect.
	pair    keyPair
	admin   *admin.Admin
	members admin.Membership
}

func (s *Store) begin(ctx context.Context) (*round, error) {
	r := &round{Store: s, view: s.engine.View(), registered: map[federation.ClusterName]federation.Member{}}
	var err error
	if r.cfg, err = ReadConfig(ctx, s.reader, s.namespace); err != nil {
		return nil, err
	}
	if r.status, err = ReadStatus(ctx, s.reader, s.namespace); err != nil {
		return nil, err
	}
	if !r.builtIn() {
		return r, nil
	}
	if r.owner, err = inforce.Find(ctx, s.reader); err != nil {
		return nil, err
	}
	r.federation, r.self = r.owner.Spec.Federation, federation.ClusterName(r.owner.Spec.Cluster.Name)
	view := r.view
	r.rewound = view.Store.Reason == api.ReasonRewound
	r.removed = view.Removed
	for _, m := range view.Members {
		r.registered[m.Name] = m.Member
	}
	return r, nil
}

// asAdmin calls do with a round that it may connect, unless this cluster has no CA for a built-in store.
func (s *Store) asAdmin(ctx context.Context, do func(*round) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, err := s.begin(ctx)
	if err != nil || !r.administers() {
		return err
	}
	defer r.close()
	return do(r)
}

func (r *round) builtIn() bool { return r.cfg.Role != "" || r.status.ServerName != "" }

// connect reaches the store with the certificate of a Secret, and reads its members. The caller calls close.
func (r *round) connect(ctx context.Context, secret string) (err error) {
	r.close()
	if r.pair, err = r.keyPair(ctx, secret); err != nil {
		return err
	}
	trust, err := r.pair.tls(federation.StoreServerName(r.federation))
	if err != nil {
		return fmt.Errorf("secret %s/%s: %w", r.namespace, secret, err)
	}
	if !r.status.Describes(r.pair.ca) {
		if r.cfg.Role != Founder {
			return errOtherStore
		}
		r.status = Status{}
	}
	var given []string
	for _, e := range r.owner.Spec.PolicyStore.Endpoints {
		given = append(given, string(e))
	}
	if r.cfg.Role == Founder && len(r.status.Endpoints) == 0 {
		given = append(given, r.cfg.Endpoint)
	}
	if r.admin, err = admin.Connect(ctx, admin.Config{Endpoints: r.status.With(given...), TLS: trust, Dial: r.dial}); err != nil {
		return err
	}
	r.members, err = r.admin.Membership(ctx)
	return err
}

func (r *round) close() {
	if r.admin != nil {
		_ = r.admin.Close()
		r.admin = nil
	}
}

// gateways are the URLs at which a cluster's gateways are registered.
func (r *round) gateways(cluster federation.ClusterName) []string {
	var urls []string
	for _, g := range r.registered[cluster].Gateways {
		for _, address := range g.Addresses() {
			if !g.OutboundOnly() && !strings.ContainsAny(address, ",= ") { // the separators of etcd's lists
				urls = append(urls, "https://"+address)
			}
		}
	}
	return sorted(urls)
}

// current returns the URLs to use now. An address that has gone is dropped only when a new one appears:
// a gateway that restarts must not make every cluster connect anew.
func current(used, registered []string) []string {
	if slices.ContainsFunc(registered, func(u string) bool { return !slices.Contains(used, u) }) {
		return registered
	}
	return used
}

// learn makes the status say what the store and the registrations do.
func (r *round) learn() {
	next := Status{CA: fingerprint(r.pair.ca), ServerName: federation.StoreServerName(r.federation), Admin: r.status.Admin}
	complete := true
	for _, p := range r.members.Peers {
		if p.Name == "" {
			continue
		}
		cluster := federation.ClusterName(p.Name)
		m, _ := r.status.Member(cluster)
		m.Cluster, m.Learner, m.Gateways = cluster, p.Learner, current(m.Gateways, r.gateways(cluster))
		if known, ok := r.registered[cluster]; ok {
			m.Region = known.Region
		}
		next.Members = append(next.Members, m)
		switch {
		case m.Learner:
		case cluster == r.self && r.cfg.Endpoint != "": // not every load balancer can be reached from behind
			next.Endpoints = append(next.Endpoints, r.cfg.Endpoint)
		default:
			next.Endpoints, complete = append(next.Endpoints, m.Gateways...), complete && len(m.Gateways) > 0
		}
	}
	if !complete { // the registrations have not been read yet
		next.Endpoints = append(next.Endpoints, r.status.Endpoints...)
	}
	next.Endpoints = sorted(append(next.Endpoints, r.hintsInUse()...))
	slices.SortFunc(next.Members, func(a, b Member) int { return strings.Compare(string(a.Cluster), string(b.Cluster)) })
	r.status = next
}

// writeMember writes the variables with which this cluster's member joins the others.
func (r *round) writeMember(ctx context.Context, initialCluster string) error {
	var own []string
	for part := range strings.SplitSeq(initialCluster, ",") {
		if address, ok := strings.CutPrefix(part, string(r.self)+"=https://"); ok {
			own = append(own, address)
		}
	}
	// It has no owner, because it belongs to the member's data.
	return r.ensureConfigMap(ctx, ConfigMapMember, nil, map[string]string{"JOIN": "true", "INITIAL_CLUSTER": initialCluster, "ADVERTISE_PEER": strings.Join(own, ",")})
}
