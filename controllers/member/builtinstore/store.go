package builtinstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// Engine is what this package asks of federation/engine: the members' registrations.
type Engine interface {
	View() *reconcile.View
}

// Store is the built-in store as one cluster's leading operator works with it. It is also the controller.
type Store struct {
	objects
	engine Engine
	seed   *memory.Memory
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
	s := &Store{objects: objects{client: c, reader: reader, namespace: namespace}, engine: e, seed: memory.Seed(c, reader, namespace), now: time.Now}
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
	next := Status{CA: fingerprint(r.pair.ca), ServerName: federation.StoreServerName(r.federation), Admin: r.status.Admin, Silent: r.silent()}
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

// makeRoomEvery keeps a store that stays full from being defragmented without a pause.
const makeRoomEvery = time.Minute

// MakeRoom clears a cluster that is to be removed out of a full store, and reclaims the space. In a cluster
// without a CA for the store it does nothing.
func (s *Store) MakeRoom(ctx context.Context, plan explain.Removal) error {
	return s.asAdmin(ctx, func(r *round) error {
		if s.now().Sub(s.madeRoom) < makeRoomEvery {
			return nil
		}
		s.madeRoom = s.now()
		if err := r.connect(ctx, SecretRoot); err != nil {
			return err
		}
		if err := r.admin.Evict(ctx, r.federation, plan); err != nil {
			return err
		}
		_, err := r.admin.Reclaim(ctx)
		return err
	})
}

// RemovalObstacle is Status.RemovalObstacle for this cluster's status.
func (s *Store) RemovalObstacle(ctx context.Context, plan explain.Removal) (string, error) {
	status, err := ReadStatus(ctx, s.reader, s.namespace)
	return status.RemovalObstacle(plan), err
}

// Expel takes the removed clusters' users, keys and members out of the store now, and not in the next round.
// In a cluster without a CA for the store it does nothing.
func (s *Store) Expel(ctx context.Context) error {
	return s.asAdmin(ctx, func(r *round) error {
		if err := r.openAsRoot(ctx); err != nil {
			return err
		}
		e, err := r.enrolments(ctx)
		if err != nil {
			return err
		}
		return r.expelRemoved(ctx, e)
	})
}

// Manifest returns what an author's declarations depend on in the built-in store. It has no members.
func (s *Store) Manifest(ctx context.Context) (m reconcile.Manifest, err error) {
	status, err := ReadStatus(ctx, s.reader, s.namespace)
	if err != nil {
		return m, err
	}
	m.Voters = status.VoterNames()
	marker, err := s.restoreMarker(ctx)
	if err == nil && marker.Data[keyBackup] != "" {
		// A time, and no count: a second restore from the same backup must close what was declared after the first.
		m.MinRevision, err = strconv.ParseInt(marker.CreationTimestamp.UTC().Format("200601021504"), 10, 64)
	}
	return m, err
}

// RemoveVoter takes a cluster's member out of the store. The cluster keeps its access.
func (s *Store) RemoveVoter(ctx context.Context, cluster federation.ClusterName) error {
	result := ErrAbsent
	err := s.asAdmin(ctx, func(r *round) error {
		if result = r.openAsRoot(ctx); result == nil {
			result = r.removeMember(ctx, cluster)
		}
		return nil
	})
	return cmp.Or(err, result)
}

// publishRevoked gives the store the revoked keys that it has lost, and forgets those whose certificates have ended.
func (r *round) publishRevoked(ctx context.Context, e *enrolments) error {
	for entry, text := range e.Data {
		id, is := strings.CutPrefix(entry, revokedPrefix)
		until, err := time.Parse(time.RFC3339, text)
		if !is || err != nil {
			continue
		}
		_, published := e.published.Revoked[identity.KeyID(id)]
		if e.now.After(until) {
			delete(e.Data, entry)
			until = time.Time{}
		} else if published {
			continue
		}
		if err := r.admin.SetRevoked(ctx, r.federation, identity.KeyID(id), until); err != nil {
			return err
		}
	}
	return r.saveEnrolments(ctx, e)
}

// +kubebuilder:rbac:groups=policy,namespace=causeway-system,resources=poddisruptionbudgets,verbs=get;create;delete

// guardEviction keeps a PodDisruptionBudget on this cluster's member while its eviction would close a fenced service. At
// other times an eviction only delays changes, and must not hold up the upgrade of a node. A budget that the values
// turn off goes even while the store does not answer.
func (r *round) guardEviction(ctx context.Context) error {
	if r.cfg.Role == "" || !r.view.StoreSynced && !r.cfg.evictable {
		return nil
	}
	voters := r.status.VoterNames()
	needed := !r.cfg.evictable && r.neededForQuorum(voters) && slices.Contains(voters, r.self) && slices.ContainsFunc(r.view.Policies, func(p *reconcile.HeldPolicy) bool { return p.Active.IsSet() })
	budget := &policyv1.PodDisruptionBudget{ObjectMeta: r.meta(Name+"-quorum", r.owner), Spec: policyv1.PodDisruptionBudgetSpec{
		MinAvailable: new(intstr.FromInt32(1)), UnhealthyPodEvictionPolicy: new(policyv1.AlwaysAllow),
		Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app.kubernetes.io/name": Name}},
	}}
	switch err := r.get(ctx, budget.Name, budget); {
	case needed && apierrors.IsNotFound(err):
		return r.client.Create(ctx, budget)
	case !needed && err == nil:
		return r.client.Delete(ctx, budget)
	default:
		return client.IgnoreNotFound(err)
	}
}

// neededForQuorum says whether the other voters are no majority, without those that failed their latest probe.
func (r *round) neededForQuorum(voters []federation.ClusterName) bool {
	probed, others := ptr.Deref(r.probed.Load(), nil), 0
	for _, name := range voters {
		if up, known := probed[name]; name != r.self && (up || !known) {
			others++
		}
	}
	return others <= len(voters)/2
}

// acceptRestored accepts the store of a restored founder, and says what that waits for; nil is nothing.
// Every enrolled cluster must have its user by now.
//
// The acceptance starts the minute in which members write their keys back. After it the founder stops
// gossiping with those that have not, and they could not learn its addresses any more.
func (r *round) acceptRestored(ctx context.Context) error {
	m, err := r.restoreMarker(ctx)
	if err != nil || m.Data[keyBackup] == "" || m.Data[keyAccepted] != "" {
		return err
	}
	note := func(key string) error {
		m.Data[key] = r.now().UTC().Format(time.RFC3339)
		return r.client.Update(ctx, m)
	}
	view := r.engine.View()
	if len(view.Members) == 0 || !slices.ContainsFunc(view.Gateways, func(g reconcile.GatewayView) bool { return g.Connected && g.Advertise != "" }) {
		return fmt.Errorf("the restored store is accepted once a gateway of %s runs and has an address", r.self)
	}
	since, err := time.Parse(time.RFC3339, m.Data[keyAddressed])
	if err != nil {
		if since, err = r.now(), note(keyAddressed); err != nil {
			return err
		}
	}
	absent := absentMembers(view)
	if deadline := since.Add(returnTimeout); len(absent) > 0 && r.now().Before(deadline) {
		return fmt.Errorf("the restored store is accepted once %v have connected to the gateways of %s, or at %s", absent, r.self, deadline.UTC().Format(time.RFC3339))
	}
	if _, err := r.admin.Accept(ctx, r.federation); err != nil {
		return err
	}
	log.FromContext(ctx).Info("accepted the policy store of this restored cluster", "backup", m.Data[keyBackup], "absent", absent)
	return note(keyAccepted)
}

func absentMembers(view *reconcile.View) (absent []federation.ClusterName) {
	for _, m := range view.Members {
		if !m.Self && !m.DialsUs {
			absent = append(absent, m.Name)
		}
	}
	return absent
}
