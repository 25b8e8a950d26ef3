// Package drill asks the federation for this cluster's FailoverDrills, and shows what came
// of them.
//
// It owns the status of FailoverDrill, its finalizer, and when a drill is wanted: a new
// spec, a time of its schedule, or a person's word. How a run goes on is federation/decide/drill's.
//
// Reconcile is called by controller-runtime's workers, on the leader only.
//
// Invariants:
//  1. A run is asked for once, however often the object is looked at; a clock that is set
//     back does not repeat one, and one that is set forward leaves out what it skips. Nor does
//     a restored API server or policy store repeat one.
//  2. The status tells of the federation's run, whichever cluster asked for it first.
//  3. A drill is withdrawn before its object goes, which ends its run, unless the store does
//     not answer for finalizer.WithdrawWithin.
package drill

import (
	"context"
	"errors"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/runtime/publish"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *reconcile.View
	SetDrill(context.Context, federation.Drill) error
	RemoveDrill(context.Context, string) error
}

// Controller is the FailoverDrills'.
type Controller struct {
	events events.EventRecorder
	engine Engine
	now    func() time.Time
	flow   *publish.Flow[*api.FailoverDrill]
}

// NewController returns a controller that Register starts.
func NewController(c client.Client, recorder events.EventRecorder, e Engine) *Controller {
	out := &Controller{events: recorder, engine: e, now: time.Now}
	out.flow = publish.New(out.kind(), publish.Deps{Client: c, Events: recorder, View: e.View, Now: func() time.Time { return out.now() }})
	return out
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "drill" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		For(&api.FailoverDrill{}).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: c.engine, Requests: c.flow.Requests})).
		WithOptions(trigger.Options()).
		Complete(c)
}

// +kubebuilder:rbac:groups=federation.causeway.dev,resources=failoverdrills,verbs=get;list;watch;update;patch
// +kubebuilder:rbac:groups=federation.causeway.dev,resources=failoverdrills/status,verbs=get;update;patch
// +kubebuilder:rbac:groups=federation.causeway.dev,resources=failoverdrills/finalizers,verbs=update

// Reconcile brings one drill and the store together.
func (c *Controller) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	return c.flow.Reconcile(ctx, req)
}

func (c *Controller) kind() publish.Kind[*api.FailoverDrill] {
	return publish.Kind[*api.FailoverDrill]{
		New:        func() *api.FailoverDrill { return &api.FailoverDrill{} },
		NewList:    func() client.ObjectList { return &api.FailoverDrillList{} },
		Conditions: func(drill *api.FailoverDrill) []metav1.Condition { return drill.Status.Conditions },
		Publish: func(ctx context.Context, view *reconcile.View, drill *api.FailoverDrill) (ctrl.Result, error) {
			result := c.ask(ctx, view, drill)
			show(drill, view)
			return result, nil
		},
		StatusWritten: func(before, after *api.FailoverDrill) { c.tell(after, before.Status) },
		Summarize: func(drill *api.FailoverDrill) {
			condition.Summarize(&drill.Status.Conditions, drill.Generation, api.ConditionAccepted)
		},
		Withdraw: c.withdraw,
		NotWithdrawn: func(drill *api.FailoverDrill, message string) {
			condition.False(&drill.Status.Conditions, api.ConditionAccepted, api.ReasonNotWithdrawn, message, drill.Generation)
		},
		Stored: storedKeys,
		Remove: func(ctx context.Context, _ *reconcile.View, key types.NamespacedName) error {
			return c.engine.RemoveDrill(ctx, key.Name)
		},
	}
}

// ask publishes what is wanted now, and comes back when the schedule wants something else.
func (c *Controller) ask(ctx context.Context, view *reconcile.View, drill *api.FailoverDrill) ctrl.Result {
	status, generation := &drill.Status, drill.Generation
	if view.StoreSynced {
		recall(view, drill, c.now())
	}
	notice(drill, c.now())
	status.ObservedGeneration, status.NextRun = generation, nil
	spec, err := Spec(drill.Spec)
	next, scheduled := time.Duration(0), error(nil)
	if err == nil {
		next, scheduled = due(drill, c.now())
	}
	if err := errors.Join(err, scheduled); err != nil {
		condition.False(&status.Conditions, api.ConditionAccepted, api.ReasonInvalid, err.Error(), generation)
		condition.False(&status.Conditions, api.ConditionPublished, api.ReasonNotAccepted, "not published: see the condition Accepted", generation)
		if c.abortStored(ctx, view, drill.Name) != nil {
			return ctrl.Result{RequeueAfter: finalizer.Retry}
		}
		return ctrl.Result{}
	}
	again := ctrl.Result{RequeueAfter: next}
	if !view.Configured || !view.StoreSynced {
		if refused(drill) { // the condition is the only record of a refusal
			return ctrl.Result{RequeueAfter: finalizer.Retry}
		}
		condition.Unknown(&status.Conditions, api.ConditionAccepted, api.ReasonPending, "waits until this cluster has read the federation's policy store", generation)
		condition.False(&status.Conditions, api.ConditionPublished, api.ReasonStoreUnreachable, "waits until this cluster has read the federation's policy store", generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	}
	was := status.Wanted
	choose(spec, drill, view.DrillRuns[drill.Name])
	want := request(view, spec, drill)
	switch {
	case was != "" && was == status.Wanted && refused(drill) && !published(view, want):
		return again // once and for all: nothing fails later by itself, when nobody looks; a schedule's next time is another run
	case view.NoAuthor:
		return c.forbidden(drill, view.NotAnAuthor())
	case late(view, want, drill, c.now()):
		condition.False(&status.Conditions, api.ConditionAccepted, api.ReasonTooLate, "the policy store was unreachable when this run was due, and a missed run never starts later: start one with `causewayctl drill run "+drill.Name+"`", generation)
		condition.False(&status.Conditions, api.ConditionPublished, api.ReasonNotAccepted, "not published: see the condition Accepted", generation)
		return again
	}
	if status.Wanted == "" {
		at := c.now().Add(next).UTC().Format(time.RFC3339)
		accept(drill, view, spec, "it runs next at "+at)
		condition.False(&status.Conditions, api.ConditionPublished, api.ReasonPending, "no run is due before "+at, generation)
		if err := c.withdrawn(ctx, view, drill.Name); err != nil {
			return ctrl.Result{RequeueAfter: finalizer.Retry}
		}
		return again
	}
	if !published(view, want) {
		err := c.engine.SetDrill(ctx, want)
		if errors.Is(err, policystore.ErrForbidden) {
			return c.forbidden(drill, "the policy store does not let this cluster write drills (allow it with `causewayctl store add-cluster` and --author): "+err.Error())
		}
		if err != nil {
			condition.False(&status.Conditions, api.ConditionPublished, api.ReasonStoreUnreachable, "writing to the policy store failed and is retried: "+err.Error(), generation)
			return ctrl.Result{RequeueAfter: finalizer.Retry}
		}
	}
	condition.True(&status.Conditions, api.ConditionPublished, api.ReasonPublished, "in the policy store, where the cluster that coordinates drills reads it", generation)
	if other := rival(view, want); other != "" {
		condition.False(&status.Conditions, api.ConditionAccepted, api.ReasonConflict,
			"the cluster "+string(other)+" asks for another drill under this name: give this one another name, or delete one of the two", generation)
		return again
	}
	accept(drill, view, spec, "the run "+status.Wanted+" is requested")
	return again
}

// abortStored ends the run that an earlier spec has asked for, if it is under way. An invalid spec is not
// published, so neither the edit nor `causewayctl drill abort` would reach that run.
func (c *Controller) abortStored(ctx context.Context, view *reconcile.View, name string) error {
	run := view.DrillRuns[name]
	for _, d := range view.Drills {
		if d.Origin == view.Self && d.Name == name && d.Run == run.Run && run.Phase.Active() && d.Abort != d.Run {
			d.Abort = d.Run
			return c.engine.SetDrill(ctx, d)
		}
	}
	return nil
}

// forbidden refuses a run of a cluster that may not ask for any. Rights may be given later, for
// the next one.
func (c *Controller) forbidden(drill *api.FailoverDrill, why string) ctrl.Result {
	condition.False(&drill.Status.Conditions, api.ConditionAccepted, api.ReasonForbidden, "this cluster may not author drills, so no fault is injected: "+why+"; once that is fixed, start a run with `causewayctl drill run "+drill.Name+"`", drill.Generation)
	condition.False(&drill.Status.Conditions, api.ConditionPublished, api.ReasonNotAccepted, "not published: see the condition Accepted", drill.Generation)
	return ctrl.Result{RequeueAfter: time.Minute}
}

// refused says whether the run that is wanted was not let through, for want of authority or because
// its time was over.
func refused(drill *api.FailoverDrill) bool {
	return condition.Because(drill.Status.Conditions, api.ConditionAccepted, api.ReasonForbidden, api.ReasonTooLate, api.ReasonFaultUnavailable)
}

func published(view *reconcile.View, want federation.Drill) bool {
	return slices.ContainsFunc(view.Drills, func(d federation.Drill) bool {
		return d.Origin == want.Origin && d.Name == want.Name && d.Run == want.Run && d.Ended == want.Ended && d.Abort == want.Abort && d.DrillSpec.SameAs(want.DrillSpec)
	})
}

// withdraw takes a deleted drill back, unless no run of it is wanted.
func (c *Controller) withdraw(ctx context.Context, _ *reconcile.View, drill *api.FailoverDrill) error {
	if drill.Status.Wanted == "" {
		return nil
	}
	return c.engine.RemoveDrill(ctx, drill.Name)
}

// withdrawn sees to it that the store holds no drill of ours under a name.
func (c *Controller) withdrawn(ctx context.Context, view *reconcile.View, name string) error {
	if !view.StoreSynced || view.NameConflict != "" || !slices.Contains(storedKeys(view), types.NamespacedName{Name: name}) {
		return nil
	}
	return c.engine.RemoveDrill(ctx, name)
}

// storedKeys lists this cluster's drills in the store.
func storedKeys(view *reconcile.View) []types.NamespacedName {
	var out []types.NamespacedName
	for _, d := range view.Drills {
		if d.Origin == view.Self {
			out = append(out, types.NamespacedName{Name: d.Name})
		}
	}
	return out
}
