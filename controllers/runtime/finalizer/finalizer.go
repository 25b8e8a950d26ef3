// Package finalizer puts Causeway's finalizer on objects and takes it off again, so that what
// the federation knows of them is withdrawn before they go.
//
// It owns the two patches and how long a deletion waits; what is withdrawn is the caller's to
// say. Any goroutine may call it.
package finalizer

import (
	"context"
	"errors"
	"fmt"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

const (
	// WithdrawWithin bounds how long a deletion waits for the policy store.
	WithdrawWithin = time.Minute
	// Retry is the pause after the store did not answer.
	Retry = 2 * time.Second
	// ForbiddenRetry is the pause after the store has said that this cluster may not author:
	// a person has to change that.
	ForbiddenRetry = 30 * time.Second
)

// Add puts it on o, unless it is there. It fails with a conflict if o is not the newest.
func Add(ctx context.Context, c client.Client, o client.Object) error {
	if controllerutil.ContainsFinalizer(o, api.Finalizer) {
		return nil
	}
	before := o.DeepCopyObject().(client.Object) //nolint:errcheck,forcetypeassert // the same type
	controllerutil.AddFinalizer(o, api.Finalizer)
	return c.Patch(ctx, o, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
}

// Release lets a deleted object go once withdraw has told the federation, or WithdrawWithin
// after its deletion: what the store still holds of it is then for the caller's sweep. A
// store that answers and forbids it (policystore.ErrForbidden) is waited for without a bound:
// what holds in all clusters must have an object that shows it, which stays writes into its
// status. An object without our finalizer is left alone.
func Release(ctx context.Context, c client.Client, o client.Object, now time.Time, withdraw func() error, stays func(forbidden error) error) (ctrl.Result, error) {
	if !controllerutil.ContainsFinalizer(o, api.Finalizer) {
		return ctrl.Result{}, nil
	}
	switch err := withdraw(); {
	case errors.Is(err, policystore.ErrForbidden):
		if err := stays(err); err != nil {
			return ctrl.Result{}, err
		}
		return ctrl.Result{RequeueAfter: ForbiddenRetry}, nil
	case err != nil && now.Sub(o.GetDeletionTimestamp().Time) < WithdrawWithin:
		return ctrl.Result{RequeueAfter: Retry}, nil
	}
	return ctrl.Result{}, Remove(ctx, c, o)
}

// Stays is what to say of a deleted object that Release keeps.
func Stays(self federation.ClusterName, forbidden error) string {
	return fmt.Sprintf("deleted, but still in force in every member: the policy store does not let this cluster remove it (%v); "+
		"restore the permission with causewayctl store add-cluster %s --author, and the deletion completes", forbidden, self)
}

// Remove takes it off o, if it is there. An object that has gone is no error.
func Remove(ctx context.Context, c client.Client, o client.Object) error {
	if !controllerutil.ContainsFinalizer(o, api.Finalizer) {
		return nil
	}
	before := o.DeepCopyObject().(client.Object) //nolint:errcheck,forcetypeassert // the same type
	controllerutil.RemoveFinalizer(o, api.Finalizer)
	return client.IgnoreNotFound(c.Patch(ctx, o, client.MergeFrom(before)))
}
