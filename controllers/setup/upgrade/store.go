package upgrade

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
)

// Values are the chart values that the check reads, as they will be after the upgrade. The chart's hook passes the same keys.
type Values struct {
	Store struct {
		Enabled      bool              `json:"enabled"`
		Size         resource.Quantity `json:"size"`
		StorageClass string            `json:"storageClass"`
	} `json:"store"`
}

// CheckStore refuses values that would change the volume of the built-in store. The API server refuses them too, but
// only after Helm has changed other objects, and without naming the value.
func CheckStore(ctx context.Context, kube client.Reader, namespace string, values Values) error {
	if !values.Store.Enabled {
		return nil
	}
	var store appsv1.StatefulSet
	if err := kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "causeway-store"}, &store); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("reading the StatefulSet of the policy store: %w", err)
	}
	var faults []error
	for _, claim := range store.Spec.VolumeClaimTemplates {
		if size := claim.Spec.Resources.Requests.Storage(); !values.Store.Size.IsZero() && !size.Equal(values.Store.Size) {
			faults = append(faults, fmt.Errorf("store.size cannot change after the installation: keep store.size=%s. To enlarge the volume, edit the PersistentVolumeClaim %s/%s",
				size, namespace, builtinstore.Claim))
		}
		if class := ptr.Deref(claim.Spec.StorageClassName, ""); class != values.Store.StorageClass {
			faults = append(faults, fmt.Errorf("store.storageClass cannot change after the installation: keep store.storageClass=%q", class))
		}
	}
	return errors.Join(faults...)
}
