package policy

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/controllers/service/export"
	"github.com/causeway-mesh/causeway/controllers/traffic/rule"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// epochDebounce is short, because a new leader's first route table waits for the rules.
const epochDebounce = 10 * time.Millisecond

// residencyEngine is an Engine that enforces rules which the policy store lacks, as federation/engine's does.
type residencyEngine interface {
	Engine
	RequireLocalResidency()
	SetLocalResidency(reconcile.LocalResidency)
}

var _ residencyEngine = (*engine.Engine)(nil)

// localResidency gives the engine the residency rules of this cluster's objects. It judges nothing and writes nothing,
// so a rule binds this cluster's gateways whatever keeps its object from being published.
type localResidency struct {
	reader client.Reader
	engine residencyEngine
	// epoch is the leader term for which the engine has the rules.
	epoch atomic.Uint64
}

func (l *localResidency) register(mgr ctrl.Manager) error {
	l.engine.RequireLocalResidency()
	all := []ctrl.Request{{Name: "all"}}
	enqueue := handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []ctrl.Request { return all })
	restricts := predicate.NewPredicateFuncs(func(o client.Object) bool { return residencyIn(o).Asks() })
	restricts.UpdateFunc = func(e event.UpdateEvent) bool {
		was, is := residencyIn(e.ObjectOld), residencyIn(e.ObjectNew)
		return was.Tighter(is) || is.Tighter(was) || is.Asks() && e.ObjectOld.GetGeneration() != e.ObjectNew.GetGeneration()
	}
	newTerm := func(context.Context) []ctrl.Request {
		if l.engine.View().Epoch == l.epoch.Load() {
			return nil
		}
		return all
	}
	return ctrl.NewControllerManagedBy(mgr).Named("residency").
		Watches(&api.RoutingPolicy{}, enqueue, builder.WithPredicates(restricts)).
		Watches(&api.MeshFederation{}, enqueue, builder.WithPredicates(restricts)).
		Watches(&mcs.ServiceExport{}, enqueue, builder.WithPredicates(restricts)).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: l.engine, Debounce: epochDebounce, Requests: newTerm})).
		WithOptions(trigger.Options()).
		Complete(l)
}

// Reconcile reads all the rules.
func (l *localResidency) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	rules := reconcile.LocalResidency{Epoch: l.engine.View().Epoch}
	var policies api.RoutingPolicyList
	var federations api.MeshFederationList
	var exports mcs.ServiceExportList
	list := func(into client.ObjectList) error { return l.reader.List(ctx, into, client.UnsafeDisableDeepCopy) }
	if err := errors.Join(list(&policies), list(&federations), list(&exports)); err != nil {
		return ctrl.Result{}, err
	}
	for i := range policies.Items {
		if o := &policies.Items[i]; residencyIn(o).Asks() {
			p, _ := Wanted("", o) // no fault concerns the targets or the residency rule
			rules.Policies = append(rules.Policies, p)
		}
	}
	for i := range federations.Items {
		if asked := residencyIn(&federations.Items[i]); asked.Asks() {
			rules.Policies = append(rules.Policies, federation.Policy{ID: federation.DefaultsOf(""), Scope: federation.ScopeFederation, Residency: asked})
		}
	}
	for i := range exports.Items {
		o := &exports.Items[i]
		if asked := residencyIn(o); asked.Asks() {
			rules.Exports = append(rules.Exports, federation.Export{Service: federation.ServiceName{Namespace: o.Namespace, Name: o.Name}, Residency: asked})
		}
	}
	slices.SortFunc(rules.Policies, func(a, b federation.Policy) int {
		return cmp.Or(cmp.Compare(a.ID.Namespace, b.ID.Namespace), cmp.Compare(a.ID.Name, b.ID.Name))
	})
	slices.SortFunc(rules.Exports, func(a, b federation.Export) int { return a.Service.Compare(b.Service) })
	l.engine.SetLocalResidency(rules)
	l.epoch.Store(rules.Epoch)
	return ctrl.Result{}, nil
}

// residencyIn is the rule that an object asks for. One that another author has deliberately deleted asks for none.
func residencyIn(o client.Object) federation.Residency {
	switch o := o.(type) {
	case *api.RoutingPolicy:
		if c := current(o, api.ConditionAccepted); !isSuperseded(c) {
			return rule.Residency(o.Spec.Residency)
		}
	case *api.MeshFederation:
		if o.Spec.Defaults != nil && !isSuperseded(meta.FindStatusCondition(o.Status.Conditions, api.ConditionDefaultsAccepted)) {
			return rule.Residency(o.Spec.Defaults.Residency)
		}
	case *mcs.ServiceExport:
		return export.AskedResidency(o.Annotations)
	}
	return federation.Residency{}
}

func isSuperseded(c *metav1.Condition) bool { return c != nil && c.Reason == api.ReasonSuperseded }

// current returns a condition if it describes the newest spec, and otherwise nil.
func current(policy *api.RoutingPolicy, kind string) *metav1.Condition {
	if c := meta.FindStatusCondition(policy.Status.Conditions, kind); c != nil && c.ObservedGeneration == policy.Generation {
		return c
	}
	return nil
}
