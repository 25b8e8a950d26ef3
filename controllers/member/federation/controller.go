package federation

import (
	"context"
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/exposure"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

const (
	// WithdrawWithin bounds how long a deletion waits for the policy store, counted
	// from the deletion, or from the operator's start if that came later.
	WithdrawWithin = 30 * time.Second
	// retry is the pause while something outside is waited for.
	retry = time.Second
)

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *reconcile.View
	Configure(engine.Settings) error
	Unregister(context.Context) error
	Unconfigure()
	SetPolicy(context.Context, federation.Policy) (federation.Policy, error)
	RemovePolicy(context.Context, federation.PolicyID) error
}

// Controller keeps the one MeshFederation.
type Controller struct {
	client    client.Client
	reader    client.Reader // uncached: Secrets and cert-manager's objects are few
	events    events.EventRecorder
	engine    Engine
	namespace string
	elected   <-chan struct{}
	now       func() time.Time
	dialer    hostdial.Connector // see WithDialer

	// Only Reconcile uses these.
	gateways *exposure.Gateways
	sources  *sources // nil until the first MeshFederation is configured
	status   statusWriter
	leave    leave
}

// Deps is what a Controller works with.
type Deps struct {
	Client client.Client
	// Reader must not cache.
	Reader    client.Reader
	Events    events.EventRecorder
	Engine    Engine
	Namespace string
	// Elected closes when this replica becomes the leader.
	Elected <-chan struct{}
	// DNS gives the condition DNSReady: nil while there is none, and one without a status where DNS is not watched. It may be nil.
	DNS func() *metav1.Condition
	// Members gives the condition MembersAccepted, or nil while there is none. It may be nil.
	Members func() *metav1.Condition
	// Dialer reaches the inviter of a join token; nil dials it directly.
	Dialer hostdial.Connector
}

// NewController returns a controller that Register starts.
func NewController(d Deps) *Controller {
	out := &Controller{client: d.Client, reader: d.Reader, events: d.Events, engine: d.Engine, namespace: d.Namespace, elected: d.Elected, dialer: d.Dialer, now: time.Now}
	now := func() time.Time { return out.now() } // tests replace out.now
	out.gateways = exposure.New(d.Client, d.Reader, d.Events, d.Namespace, now)
	out.status = statusWriter{engine: d.Engine, now: now, dnsResult: d.DNS, membersResult: d.Members}
	return out
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "federation" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) (err error) {
	if c.status.crds.server, err = discovery.NewDiscoveryClientForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient()); err != nil {
		return err
	}
	everywhere := false // standbys configure their engines too
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		For(&api.MeshFederation{}).
		Watches(&corev1.Service{}, c.enqueueIf(exposure.IsGatewayService)).
		Watches(&discoveryv1.EndpointSlice{}, c.enqueueIf(exposure.IsGatewaySlice)).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: trigger.OfMembership(c.engine), Elected: c.elected, Requests: c.all})).
		WithOptions(controller.Options{NeedLeaderElection: &everywhere, NewQueue: trigger.Queue}).
		Complete(c)
}

// +kubebuilder:rbac:groups=federation.causeway.dev,resources=meshfederations,verbs=get;list;watch;update;patch
// +kubebuilder:rbac:groups=federation.causeway.dev,resources=meshfederations/status,verbs=get;update;patch
// +kubebuilder:rbac:groups=federation.causeway.dev,resources=meshfederations/finalizers,verbs=update
// +kubebuilder:rbac:groups=cert-manager.io,resources=clusterissuers,verbs=get
// +kubebuilder:rbac:groups=cert-manager.io,namespace=causeway-system,resources=issuers,verbs=get
// +kubebuilder:rbac:groups=cert-manager.io,namespace=causeway-system,resources=certificates,verbs=get;create;update;patch
// Secrets without resourceNames: the store's has the name that spec.policyStore.tlsSecretRef gives it.
// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=secrets,verbs=get
// +kubebuilder:rbac:groups=coordination.k8s.io,namespace=causeway-system,resources=leases,verbs=get;create;update;patch
// +kubebuilder:rbac:groups="",resources=namespaces,verbs=get;list;watch

// Reconcile brings the MeshFederation, the engine and the certificates together.
func (c *Controller) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var list api.MeshFederationList
	if err := c.client.List(ctx, &list); err != nil {
		return ctrl.Result{}, err
	}
	inForce := inforce.Among(list.Items)
	if !trigger.Leading(c.elected) {
		return ctrl.Result{}, c.standBy(ctx, inForce)
	}
	i := slices.IndexFunc(list.Items, func(f api.MeshFederation) bool { return f.Name == req.Name })
	if i < 0 {
		if inForce == nil {
			c.engine.Unconfigure()
		}
		return ctrl.Result{}, nil
	}
	f := list.Items[i].DeepCopy()
	if !f.DeletionTimestamp.IsZero() {
		return c.withdraw(ctx, f, inForce)
	}
	before := f.DeepCopy()
	if inForce.Name != f.Name {
		f.Status = api.MeshFederationStatus{ObservedGeneration: f.Generation, Conditions: f.Status.Conditions}
		condition.False(&f.Status.Conditions, api.ConditionReady, api.ReasonAlreadyFederated,
			"MeshFederation "+inForce.Name+" is in force in this cluster: delete one of the two", f.Generation)
		return ctrl.Result{}, c.patch(ctx, before, f)
	}
	if err := finalizer.Add(ctx, c.client, f); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	before = f.DeepCopy()
	config, err := c.configure(ctx, f, asLeader)
	if err != nil {
		return ctrl.Result{}, err
	}
	var result ctrl.Result
	if ready := c.status.update(ctx, f, config); !ready {
		result.RequeueAfter = retry
	}
	err = errors.Join(c.gateways.Reconcile(ctx, f), c.patch(ctx, before, f))
	if late := c.sources.delivery.Reconcile(ctx); late != nil {
		log.FromContext(ctx).Info("a renewed certificate may take 2 minutes to reach its pods", "error", late.Error())
	}
	return result, err
}

// standBy configures a standby's engine from the objects that the leader has written. The standby then has
// an identity, so it can follow the leader, and gateways can connect to its route feed.
func (c *Controller) standBy(ctx context.Context, inForce *api.MeshFederation) error {
	if inForce == nil {
		if !c.engine.View().Leading { // a leader that has just lost its Lease must not leave the federation
			c.engine.Unconfigure()
		}
		return nil
	}
	if !inForce.DeletionTimestamp.IsZero() {
		return nil
	}
	_, err := c.configure(ctx, inForce, asStandby) // the leader reports settings that the engine refuses
	return err
}

func (c *Controller) patch(ctx context.Context, before, f *api.MeshFederation) error {
	_, err := condition.Write(ctx, c.client, c.events, before, f, before.Status.Conditions, f.Status.Conditions)
	return err
}

func (c *Controller) all(ctx context.Context) []ctrl.Request {
	var list api.MeshFederationList
	if err := c.client.List(ctx, &list); err != nil {
		return nil // the next look lists again
	}
	if len(list.Items) == 0 {
		// Also after a restart: what an earlier membership derived has to go.
		c.engine.Unconfigure()
	}
	var out []ctrl.Request
	for _, f := range list.Items {
		out = append(out, ctrl.Request{NamespacedName: types.NamespacedName{Name: f.Name}})
	}
	return out
}

// enqueueIf reconciles every MeshFederation when a matching object in the operator's namespace changes.
func (c *Controller) enqueueIf(matches func(client.Object) bool) handler.EventHandler {
	return handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, o client.Object) []ctrl.Request {
		if o.GetNamespace() != c.namespace || !matches(o) {
			return nil
		}
		return c.all(ctx)
	})
}

// leave remembers since when this process sees a MeshFederation leaving.
type leave struct {
	who   types.UID
	since time.Time
	done  bool // the engine has left; a lagging cache may still show the object
}

// withdraw takes back what was published, bounded, then lets the object go.
func (c *Controller) withdraw(ctx context.Context, f, inForce *api.MeshFederation) (ctrl.Result, error) {
	if !controllerutil.ContainsFinalizer(f, api.Finalizer) {
		return ctrl.Result{}, nil
	}
	if inForce != nil && inForce.Name == f.Name {
		if c.leave.who != f.UID {
			c.leave = leave{who: f.UID, since: c.now()}
		}
		err := c.unregister(ctx, f)
		if err != nil && c.now().Sub(c.leave.since) < WithdrawWithin {
			log.FromContext(ctx).Info("withdrawing from the federation, trying again", "error", err.Error())
			return ctrl.Result{RequeueAfter: retry}, nil
		}
		if err != nil { // the object goes, and nobody here looks again
			c.events.Eventf(f, nil, corev1.EventTypeWarning, api.ReasonNotWithdrawn, "Leave",
				"this cluster left without deregistering from the policy store: the other clusters keep %s as a dead member, with its exports, until somebody runs causewayctl store remove-cluster %s: %v", f.Spec.Cluster.Name, f.Spec.Cluster.Name, err)
			log.FromContext(ctx).Error(err, "this cluster left without deregistering from the policy store: run causewayctl store remove-cluster", "cluster", f.Spec.Cluster.Name)
		}
		c.engine.Unconfigure()
		c.leave.done = true
		// A prune deletes the operators next, and nobody would be left to do this.
		if err := finalizer.RemoveFromAll(ctx, c.client, c.reader); err != nil {
			return ctrl.Result{}, err
		}
	}
	return ctrl.Result{}, finalizer.Remove(ctx, c.client, f)
}

// unregister withdraws, and joins first if this process has not: the object was
// deleted while no operator ran.
func (c *Controller) unregister(ctx context.Context, f *api.MeshFederation) error {
	if c.leave.done {
		return nil // to join again would bring the registration and the exports back
	}
	view := c.engine.View()
	if view.NameConflict != "" {
		return nil // nothing was ever published under this name by us
	}
	if !view.Configured {
		if _, err := c.configure(ctx, f, asLeader); err != nil {
			return err
		}
	}
	if c.sources != nil && c.sources.membership.AwaitsAdmission() {
		return nil // it has never registered
	}
	return c.engine.Unregister(ctx)
}
