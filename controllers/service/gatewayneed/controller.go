// Package gatewayneed records on each import to which a Service is bound which of its rules only gateways apply.
//
// It owns the annotation boundservice.AnnotationNeeds. It leaves it to controllers/service/binding and to
// `causewayctl bypass` to lead calls past the gateways.
//
// Reconcile is called by controller-runtime's workers, on the leader.
//
// Invariants:
//  1. A leader that has not read all rules only adds to a record.
//  2. An import that was never bound costs no write.
package gatewayneed

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// byImport is the cache's index of bound Services. It has each under its import's name, and under anyImport.
const byImport, anyImport = "gatewayneed.import", "*"

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *reconcile.View
}

// Controller keeps the records.
type Controller struct {
	client client.Client
	engine Engine
}

// NewController returns a controller that Register starts.
func NewController(c client.Client, e Engine) *Controller { return &Controller{client: c, engine: e} }

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "gatewayneed" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	err := mgr.GetFieldIndexer().IndexField(context.Background(), &corev1.Service{}, byImport, func(service client.Object) []string {
		if name := service.GetAnnotations()[api.AnnotationImport]; name != "" {
			return []string{name, anyImport}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		For(&mcs.ServiceImport{}).
		Watches(&corev1.Service{}, handler.EnqueueRequestsFromMapFunc(importOf)).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: c.engine, Requests: c.all})).
		WithOptions(trigger.Fair(1)).
		Complete(c)
}

func importOf(_ context.Context, service client.Object) []ctrl.Request {
	if name := service.GetAnnotations()[api.AnnotationImport]; name != "" {
		return []ctrl.Request{{NamespacedName: client.ObjectKey{Namespace: service.GetNamespace(), Name: name}}}
	}
	return nil
}

func (c *Controller) all(ctx context.Context) (out []ctrl.Request) {
	var bound corev1.ServiceList
	_ = c.client.List(ctx, &bound, client.MatchingFields{byImport: anyImport}, client.UnsafeDisableDeepCopy) // it fails only when the cache is closed
	for i := range bound.Items {
		out = append(out, importOf(ctx, &bound.Items[i])...)
	}
	return out
}

// Reconcile updates one import's record, or removes it if no Service is bound to the import.
func (c *Controller) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var imported mcs.ServiceImport
	if err := c.client.Get(ctx, req.NamespacedName, &imported); err != nil || imported.Labels[api.LabelManagedBy] != api.ManagedBy {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	var bound corev1.ServiceList
	if err := c.client.List(ctx, &bound, client.InNamespace(req.Namespace), client.MatchingFields{byImport: req.Name}, client.UnsafeDisableDeepCopy); err != nil {
		return ctrl.Result{}, err
	}
	have, recorded := imported.Annotations[boundservice.AnnotationNeeds]
	want, wanted := "", len(bound.Items) > 0
	if wanted {
		want = record(c.engine.View(), &imported)
	}
	if have == want && recorded == wanted {
		return ctrl.Result{}, nil
	}
	next := imported.DeepCopy()
	if delete(next.Annotations, boundservice.AnnotationNeeds); wanted {
		metav1.SetMetaDataAnnotation(&next.ObjectMeta, boundservice.AnnotationNeeds, want)
	}
	return ctrl.Result{}, client.IgnoreNotFound(c.client.Patch(ctx, next, client.MergeFrom(&imported)))
}

func record(view *reconcile.View, imported *mcs.ServiceImport) string {
	list := needs(view, federation.ServiceName{Namespace: imported.Namespace, Name: imported.Name})
	if !view.HasAllRules() {
		list = append(list, boundservice.Needs(imported, nil)...)
	}
	var words []string
	for _, need := range list {
		words = append(words, string(need))
	}
	slices.Sort(words)
	return strings.Join(slices.Compact(words), ",")
}
