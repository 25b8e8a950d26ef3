package finalizer

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// RemoveFromAll takes the finalizer off all that users have written, until a look finds none: a controller that has not
// yet seen that the MeshFederation is gone puts it on again. reader must not cache.
func RemoveFromAll(ctx context.Context, c client.Client, reader client.Reader) error {
	err := wait.PollUntilContextCancel(ctx, 200*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		held := 0
		for _, list := range []client.ObjectList{&api.RoutingPolicyList{}, &api.DrainList{}, &api.FailoverDrillList{}, &mcs.ServiceExportList{}} {
			if err := reader.List(ctx, list); client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) {
				return false, err
			}
			if err := meta.EachListItem(list, func(item runtime.Object) error {
				o, ok := item.(client.Object)
				if !ok || !controllerutil.ContainsFinalizer(o, api.Finalizer) {
					return nil
				}
				held++
				return Remove(ctx, c, o)
			}); err != nil {
				return false, err
			}
		}
		return held == 0, nil
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("removing the finalizer: a running operator keeps adding it again: %w", err)
	} else if err != nil {
		return fmt.Errorf("removing the finalizer: %w", err)
	}
	return nil
}
