package rotation

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/log"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
	"github.com/causeway-mesh/causeway/internal/audit"
)

const (
	// whileIdle is the pause between rounds. The operator may not watch ConfigMaps, so it bounds how
	// long a request waits.
	whileIdle = 3 * time.Second
	// whileRotating is the pause in the first eagerFor of a phase. A longer one waits for a person or a kubelet.
	whileRotating, eagerFor = 300 * time.Millisecond, 30 * time.Second
	// syncEvery is how often the built-in store is looked at while a member replaces a certificate of it.
	syncEvery = time.Second
	// debounce collects changes of the view.
	debounce = 500 * time.Millisecond
	// roundTimeout bounds a round.
	roundTimeout = 30 * time.Second
	// gatewayGrace is for how long a gateway that has lost the route feed is waited for.
	gatewayGrace = 15 * time.Second
)

// Deps are what the controller works with.
type Deps struct {
	// Client may cache; Reader must not.
	Client client.Client
	Reader client.Reader
	Events events.EventRecorder
	Engine *engine.Engine
	Store  *builtinstore.Store
	// Namespace is Causeway's own.
	Namespace string
	// Elected closes when this replica becomes the leader.
	Elected <-chan struct{}
}

// Controller runs this cluster's rotations and follows the others'.
type Controller struct {
	objects
	deps Deps
	now  func() time.Time
	// synced is when a round last called Deps.Store.Sync.
	synced time.Time
	// unsettled is since when the saved updates are not those in force; zero while they are.
	unsettled time.Time
}

// NewController returns a controller that Register starts.
func NewController(deps Deps) *Controller {
	return &Controller{objects: objects{deps.Client, deps.Reader, deps.Namespace}, deps: deps, now: time.Now}
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "rotation" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	one := func(context.Context) []ctrl.Request { return []ctrl.Request{{}} }
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: trigger.OfMembership(c.deps.Engine), Elected: c.deps.Elected, Debounce: debounce, Every: whileIdle, Requests: one})).
		WithOptions(controller.Options{NewQueue: trigger.Queue}).
		Complete(c)
}

// Secrets without resourceNames: the CA's has the name that its Issuer gives it.
// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=secrets,verbs=get;create;update;delete
// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=configmaps,verbs=get;create;update
// +kubebuilder:rbac:groups=cert-manager.io,namespace=causeway-system,resources=certificates/status,verbs=update

// Reconcile runs one round.
func (c *Controller) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	r, err := c.begin(ctx)
	if r == nil {
		return ctrl.Result{}, err
	}
	if err := r.run(ctx); apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) {
		return ctrl.Result{RequeueAfter: whileRotating}, nil // the CLI has written meanwhile
	} else if err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: r.pause()}, nil
}

// round is one look at rotations, with what it is decided from.
type round struct {
	*Controller
	owner   *api.MeshFederation
	view    *reconcile.View
	trust   engine.Trust
	updates *document[updates]
	status  *document[Status]
	// rotation is status.value.Rotation.
	rotation *Rotation
	audience rotation.Audience
	gateways gateways
	// registered is this cluster's statement as the store has it.
	registered rotation.Statement
}

// begin returns nil while there is nothing to decide from.
func (c *Controller) begin(ctx context.Context) (r *round, err error) {
	r = &round{Controller: c, trust: c.deps.Engine.Trust(), view: c.deps.Engine.View()}
	if !r.view.Leading || r.trust.Version == "" || r.view.NameConflict != "" {
		return nil, nil
	}
	if r.owner, err = inforce.Find(ctx, c.deps.Client); errors.Is(err, inforce.ErrNone) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if r.updates, err = read[updates](ctx, c.reader, c.namespace, ConfigMapUpdates, r.owner); err != nil {
		return nil, err
	}
	if r.status, err = read[Status](ctx, c.reader, c.namespace, ConfigMapStatus, r.owner); err != nil {
		return nil, err
	}
	r.rotation, r.gateways = &r.status.value.Rotation, r.lookAtGateways()
	r.audience = rotation.Audience{Self: r.view.Self, Domain: federation.TrustDomain(r.owner.Spec.TrustDomain)}
	for _, m := range r.view.Members {
		s, _ := rotation.ParseStatement(m.Trust) // a member without one confirms nothing
		if m.Self {
			r.registered = s
			continue
		}
		_, present := r.trust.Presence[m.Name]
		silent := m.Verdict.Kind == federation.ClusterDown || m.Verdict.Kind == federation.LinkDown || m.Verdict.Kind == federation.GatewayDown
		r.audience.Peers = append(r.audience.Peers, rotation.Peer{Name: m.Name, Domain: m.TrustDomain, Live: present || !silent, Statement: s})
	}
	return r, nil
}

func (r *round) connected() bool { return r.view.StoreSynced && r.view.Store.Connected }

// settled reports whether the saved updates are those in force.
func (r *round) settled() bool { return !r.updates.changed() && r.updates.version() == r.trust.Version }

func (r *round) run(ctx context.Context) error {
	was := r.rotation.Phase
	if r.settled() {
		r.follow()
	}
	if r.settled() {
		if err := r.publishRenewedRoot(); err != nil {
			log.FromContext(ctx).Error(err, "the other members cannot be told that the root was renewed")
		}
	}
	if r.settled() {
		r.renewRoot()
		if err := r.advance(ctx); err != nil {
			return err
		}
	}
	decided := r.settled()
	if err := r.updates.save(ctx, r.writer, r.owner); err != nil {
		return err
	}
	if r.settled() {
		r.unsettled = time.Time{}
	} else if r.unsettled.IsZero() {
		r.unsettled = r.now()
	}
	if r.eager(r.unsettled) {
		r.deps.Engine.Wake() // controllers/member/federation puts them in force
	}
	r.describe()
	err := r.status.save(ctx, r.writer, r.owner)
	// The others act on a statement, so one of our own rotation follows the status: saving that fails if the
	// CLI has aborted meanwhile.
	if decided && (err == nil || was.Ended() && r.rotation.Phase.Ended()) {
		r.deps.Engine.SetTrustStatement(r.statement(ctx).Encode())
	}
	if err != nil {
		return err
	}
	if r.rotation.Phase != was {
		r.announce(ctx, was)
	}
	if r.connected() && r.underWay(rotation.Kind.OfStore) && r.now().Sub(r.synced) >= syncEvery {
		r.deps.Store.Sync(ctx)
		r.synced = r.now()
		r.deps.Engine.Wake()
	}
	return nil
}

// underWay reports whether this cluster or a live member has a rotation of a matching kind under way.
func (r *round) underWay(match func(rotation.Kind) bool) bool {
	return !r.rotation.Phase.Ended() && match(r.rotation.Kind) ||
		slices.ContainsFunc(r.audience.Peers, func(p rotation.Peer) bool { return p.Live && !p.Phase.Ended() && match(p.Kind) })
}

// eager reports whether a wait that began at since is young. An old one is for a person, and must not keep the
// API server busy.
func (c *Controller) eager(since time.Time) bool { return c.now().Sub(since) < eagerFor }

// pause is 0 where the trigger's own interval will do.
func (r *round) pause() time.Duration {
	if r.eager(r.unsettled) || !r.rotation.Phase.Ended() && r.eager(r.rotation.Since) {
		return whileRotating
	}
	return 0
}

func (r *round) statement(ctx context.Context) rotation.Statement {
	s := rotation.Statement{History: r.updates.value.Own, Receipts: r.receipts()}
	if root := r.rootInUse(); root != nil {
		s.Root = identity.KeyOf(root)
	}
	if !r.rotation.Phase.Ended() {
		s.Kind, s.Phase, s.StoreRequest = r.rotation.Kind, r.rotation.Phase, r.rotation.StoreRequest
	}
	if r.underWay(func(k rotation.Kind) bool { return k == rotation.StoreCA }) {
		s.Store, _ = r.storeReceipt(ctx) // without one the founder waits, and says for whom
	}
	return s
}

func (r *round) describe() {
	s := &r.status.value
	s.AdmittedRoots = r.admittedRoots()
	s.Cluster, s.Certificates, s.Members = r.view.Self, rotation.Inventory(r.deps.Engine.Certificates()), []Member{}
	for _, p := range r.audience.Peers {
		s.Members = append(s.Members, Member{Name: p.Name, Live: p.Live, Kind: p.Kind, Phase: p.Phase})
	}
}

// announce writes the event and the audit record of a change of phase.
func (r *round) announce(ctx context.Context, from rotation.Phase) {
	action := map[rotation.Phase]audit.Action{rotation.Publish: audit.Published, rotation.Activate: audit.Activated}[from]
	detail, kind := "the rotation of the "+string(r.rotation.Kind)+" is in the phase "+string(r.rotation.Phase), corev1.EventTypeNormal
	switch to := r.rotation.Phase; {
	case to == rotation.Refused:
		action, detail, kind = audit.Refused, r.rotation.Obstacles[0].Message, corev1.EventTypeWarning
	case to == rotation.Aborted:
		action = audit.Withdrawn
	case to == rotation.Done:
		action = audit.Finished
	case to == rotation.Retire && from == rotation.Drain:
		action = audit.Retired
	case action == "":
		action = audit.Started
	}
	r.deps.Events.Eventf(r.owner, nil, kind, "Rotation"+string(r.rotation.Phase), "Rotate", "%s", detail)
	for _, key := range r.rotation.OldKeys {
		detail += "; old key " + string(key)
	}
	audit.Write(slog.New(logr.ToSlogHandler(log.FromContext(ctx))), audit.Record{
		Kind: audit.KindRotation, Action: action, Cluster: string(r.view.Self), Actor: string(r.view.Self),
		Object: audit.Object("Certificate", string(r.rotation.Kind)), Reason: string(r.rotation.Phase), Detail: detail,
	})
}
