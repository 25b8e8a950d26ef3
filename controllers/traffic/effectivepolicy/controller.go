// Package effectivepolicy shows in this cluster what policies the federation holds.
//
// It owns every EffectivePolicy object. What they say is the policy store's; who
// wins is routing's rule, which this package repeats for the condition only.
//
// Reconcile is called by controller-runtime's workers, on the leader only.
//
// Invariants:
//  1. An edit by anybody else is put back.
//  2. Nothing is deleted before the store has been read in full (StoreSynced).
//  3. No namespace is created.
package effectivepolicy

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/controllers/traffic/standing"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *reconcile.View
}

// Controller projects policies.
type Controller struct {
	lookup    standing.Memo[lookup]
	client    client.Client
	engine    Engine
	namespace string
	labels    *tenantlabels.Setting
}

// NewController returns a controller that Register starts. namespace is that of Causeway's own
// objects: the defaults of the federation, which belong to no namespace, are shown there.
func NewController(c client.Client, e Engine, namespace string, labels *tenantlabels.Setting) *Controller {
	return &Controller{client: c, engine: e, namespace: namespace, labels: labels}
}

// place is the namespace that a policy is shown in.
func (c *Controller) place(id federation.PolicyID) string {
	if id == federation.DefaultsOf(id.Origin) {
		return c.namespace
	}
	return id.Namespace
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "effectivepolicy" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		For(&api.EffectivePolicy{}).
		Watches(&corev1.Namespace{}, handler.EnqueueRequestsFromMapFunc(c.inNamespace)).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: c.engine, Requests: c.all})).
		WithOptions(trigger.Fair(1)).
		Complete(c)
}

// +kubebuilder:rbac:groups=federation.causeway.dev,resources=effectivepolicies,verbs=get;list;watch;create;update;patch;delete
// +kubebuilder:rbac:groups=federation.causeway.dev,resources=effectivepolicies/status,verbs=get;update;patch
// +kubebuilder:rbac:groups="",resources=namespaces,verbs=get;list;watch

// Reconcile makes one object say what the store says.
func (c *Controller) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	view := c.engine.View()
	policy := c.lookupOf(view).policies[req.NamespacedName]
	var have api.EffectivePolicy
	err := c.client.Get(ctx, req.NamespacedName, &have)
	if err != nil && !apierrors.IsNotFound(err) {
		return ctrl.Result{}, err
	}
	exists := err == nil
	switch {
	case policy == nil && exists && view.StoreSynced:
		return ctrl.Result{}, client.IgnoreNotFound(c.client.Delete(ctx, &have))
	case policy == nil:
		return ctrl.Result{}, nil
	case !exists:
		return c.create(ctx, view, *policy)
	default:
		return ctrl.Result{}, c.update(ctx, view, *policy, &have)
	}
}

func (c *Controller) create(ctx context.Context, view *reconcile.View, p reconcile.HeldPolicy) (ctrl.Result, error) {
	var ns corev1.Namespace
	if err := c.client.Get(ctx, types.NamespacedName{Name: c.place(p.ID)}, &ns); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err) // not here: nothing to show
	}
	if !ns.DeletionTimestamp.IsZero() {
		return ctrl.Result{}, nil
	}
	fresh := &api.EffectivePolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: c.place(p.ID), Name: NameOf(p.ID), Labels: labels(p)},
		Spec:       specOf(p),
	}
	if err := tenantlabels.Label(ctx, c.client, c.labels, fresh); err != nil {
		return ctrl.Result{}, err
	}
	if err := c.client.Create(ctx, fresh); err != nil {
		return ctrl.Result{}, client.IgnoreAlreadyExists(err)
	}
	return ctrl.Result{}, c.status(ctx, view, p, fresh)
}

func (c *Controller) update(ctx context.Context, view *reconcile.View, p reconcile.HeldPolicy, have *api.EffectivePolicy) error {
	before := have.DeepCopy()
	have.Spec = specOf(p)
	if have.Labels == nil {
		have.Labels = map[string]string{}
	}
	for key, value := range labels(p) {
		have.Labels[key] = value
	}
	if err := tenantlabels.Label(ctx, c.client, c.labels, have); err != nil {
		return err
	}
	if !equality.Semantic.DeepEqual(before, have) {
		if err := c.client.Patch(ctx, have, client.MergeFrom(before)); err != nil {
			return client.IgnoreNotFound(err)
		}
	}
	return c.status(ctx, view, p, have)
}

func (c *Controller) status(ctx context.Context, view *reconcile.View, p reconcile.HeldPolicy, have *api.EffectivePolicy) error {
	before := have.DeepCopy()
	winner, lost := c.overridden(view, p)
	have.Status.OverriddenBy, have.Status.Why = winner, p.Why.Message
	have.Status.Rollout = standing.Status(p.Standing)
	switch {
	case !p.Holds:
		condition.False(&have.Status.Conditions, api.ConditionReady, api.ReasonAwaitingRollout, p.Why.Message, have.Generation)
	case winner == "":
		condition.True(&have.Status.Conditions, api.ConditionReady, api.ReasonInForce, "routing follows this policy for all its targets", have.Generation)
	default:
		condition.False(&have.Status.Conditions, api.ConditionReady, api.ReasonOverridden,
			fmt.Sprintf("policy %s decides for %s", winner, strings.Join(lost, ", ")), have.Generation)
	}
	if equality.Semantic.DeepEqual(before.Status, have.Status) {
		return nil
	}
	return client.IgnoreNotFound(c.client.Status().Patch(ctx, have, client.MergeFrom(before)))
}

func labels(p reconcile.HeldPolicy) map[string]string {
	return map[string]string{api.LabelManagedBy: api.ManagedBy, api.LabelOrigin: string(p.ID.Origin)}
}

// specOf shows what holds here; of a policy that does not hold yet, what is awaited.
func specOf(p reconcile.HeldPolicy) api.EffectivePolicySpec {
	v := p.Version
	if !p.Holds {
		v = p.PolicyVersion
	}
	spec := api.EffectivePolicySpec{
		Origin: string(p.ID.Origin), PolicyName: p.ID.Name,
		Generation: v.Generation, NewestGeneration: p.Observed, Order: int64(p.Order), Revision: int64(p.Revision),
		Scope: v.Scope.String(), Targets: v.ReachWords(), Regions: []string{}, OnPartition: string(v.OnPartition.Or()), Rules: standing.Rules(v.Rules),
	}
	if v.MaxRecordAge > 0 {
		spec.MaxRecordAge = &metav1.Duration{Duration: v.MaxRecordAge}
	}
	for _, region := range v.Regions {
		spec.Regions = append(spec.Regions, string(region))
	}
	return spec
}

// NameOf is the name of a policy's projection, "<origin>.<name>"; one that would be
// longer than the API admits is cut and closed with a hash.
// The defaults of a MeshFederation are "<origin>-defaults", which no policy's can be: that has
// a dot. A kept fence is "<origin>-fence-<service>", and the residency rule of a refused spec "<origin>-unaccepted-<name>".
func NameOf(id federation.PolicyID) string {
	const limit = 253
	if id == federation.DefaultsOf(id.Origin) {
		return string(id.Origin) + "-defaults"
	}
	if service, kept := id.KeptFence(); kept {
		return string(id.Origin) + "-fence-" + service.Name
	}
	name := string(id.Origin) + "." + id.Name
	if of, is := id.Unaccepted(); is {
		name = string(id.Origin) + "-unaccepted-" + of.Name
	}
	if len(name) <= limit {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	return strings.TrimRight(name[:limit-11], ".-") + "-" + hex.EncodeToString(sum[:5])
}

// lookup is what all objects need of one View.
type lookup struct {
	policies map[types.NamespacedName]*reconcile.HeldPolicy
	inForce  *routing.Overlaps
}

func (c *Controller) lookupOf(view *reconcile.View) lookup {
	return c.lookup.Of(view, func(view *reconcile.View) lookup {
		out := lookup{map[types.NamespacedName]*reconcile.HeldPolicy{}, routing.NewOverlaps(view.InForce(), view.Exports)}
		for _, p := range slices.Backward(view.Policies) { // the oldest of a name counts
			out.policies[c.request(p.ID).NamespacedName] = p
		}
		return out
	})
}

// overridden names the policy that overrides settings of p, and for which services.
func (c *Controller) overridden(view *reconcile.View, p reconcile.HeldPolicy) (winner string, lost []string) {
	if !p.Holds {
		return "", nil
	}
	policies, exports := c.lookupOf(view).inForce.Of(p.InForce())
	among := standing.Among(policies, exports, p.InForce())
	if among.Winner == nil {
		return "", nil
	}
	for _, svc := range among.Lost {
		lost = append(lost, svc.Name)
	}
	return NameOf(among.Winner.ID), lost
}

func (c *Controller) all(ctx context.Context) []ctrl.Request {
	var list api.EffectivePolicyList
	if err := c.client.List(ctx, &list); err != nil {
		return nil // the next look lists again
	}
	var out []ctrl.Request
	for i := range list.Items {
		out = append(out, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(&list.Items[i])})
	}
	for _, p := range c.engine.View().Policies {
		out = append(out, c.request(p.ID))
	}
	return out
}

func (c *Controller) inNamespace(_ context.Context, ns client.Object) []ctrl.Request {
	var out []ctrl.Request
	for _, p := range c.engine.View().Policies {
		if c.place(p.ID) == ns.GetName() {
			out = append(out, c.request(p.ID))
		}
	}
	return out
}

func (c *Controller) request(id federation.PolicyID) ctrl.Request {
	return ctrl.Request{NamespacedName: types.NamespacedName{Namespace: c.place(id), Name: NameOf(id)}}
}
