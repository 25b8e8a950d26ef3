package servicebind

import (
	"context"
	"fmt"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// endpoints is what a Service's slices say.
type endpoints struct {
	// imported is the import that the operator has bound it to; "" is none.
	imported      string
	gatewaysReady bool
	all           []discoveryv1.EndpointSlice
	// kubernetes are the slices of Kubernetes' own controllers, and pods the ready addresses in them.
	kubernetes []discoveryv1.EndpointSlice
	pods       sets.Set[string]
}

// mayNotDelete is why a command waits for the operator after all: Kubernetes' roles edit and admin lack that right.
const mayNotDelete = "its EndpointSlices still lead to the gateways: no operator has removed them, and you need the right to delete endpointslices"

// dropOurs deletes a binding's slices, in case no operator does.
func dropOurs(ctx context.Context, kube client.Client, e endpoints) error {
	for i := range e.all {
		if slice := &e.all[i]; boundservice.Ours(slice) && slice.Labels[api.AnnotationImport] != "" {
			if err := kube.Delete(ctx, slice); client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("deleting EndpointSlice %s: %w", slice.Name, err)
			}
		}
	}
	return nil
}
