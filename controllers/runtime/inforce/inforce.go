// Package inforce finds the MeshFederation that is in force in a cluster.
package inforce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// ErrNone says that the cluster is no member of a federation, or is leaving.
var ErrNone = errors.New("this cluster is in no federation: check --context, and `kubectl get meshfederations`")

// Find returns the MeshFederation in force, or ErrNone.
func Find(ctx context.Context, c client.Reader) (*api.MeshFederation, error) {
	var list api.MeshFederationList
	if err := c.List(ctx, &list); err != nil {
		return nil, fmt.Errorf("listing MeshFederations: %w", err)
	}
	if f := Among(list.Items); f != nil && controllerutil.ContainsFinalizer(f, api.Finalizer) && f.DeletionTimestamp.IsZero() {
		return f, nil
	}
	return nil, ErrNone
}

// Among returns the one that is in force or will be, or nil: the first created, then by name. The finalizer, which
// only that one gets, settles it among several of one second. One that is being deleted counts until it is gone.
func Among(items []api.MeshFederation) *api.MeshFederation {
	if len(items) == 0 {
		return nil
	}
	first := slices.MinFunc(items, func(a, b api.MeshFederation) int {
		return cmp.Or(holds(b)-holds(a), a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	return &first
}

func holds(f api.MeshFederation) int {
	if controllerutil.ContainsFinalizer(&f, api.Finalizer) {
		return 1
	}
	return 0
}
