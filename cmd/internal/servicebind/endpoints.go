package servicebind

import (
	"context"
	"fmt"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/boundservice"
)

const pollEvery = 200 * time.Millisecond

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

func (b binder) endpoints(ctx context.Context, service client.ObjectKey) (endpoints, error) {
	var list discoveryv1.EndpointSliceList
	err := b.kube.List(ctx, &list, client.InNamespace(service.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service.Name})
	return summarize(list.Items), err
}

func summarize(list []discoveryv1.EndpointSlice) endpoints {
	out := endpoints{all: list, pods: sets.New[string]()}
	for _, slice := range list {
		ready := sets.New[string]()
		for _, e := range slice.Endpoints {
			if ptr.Deref(e.Conditions.Ready, true) {
				ready.Insert(e.Addresses...)
			}
		}
		switch {
		case boundservice.Ours(&slice):
			out.imported, out.gatewaysReady = slice.Labels[api.AnnotationImport], out.gatewaysReady || len(ready) > 0 && slice.Labels[boundservice.LabelLocalPods] == ""
		case boundservice.FromKubernetes(&slice):
			out.kubernetes, out.pods = append(out.kubernetes, slice), out.pods.Union(ready)
		}
	}
	return out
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

func (b binder) await(ctx context.Context, otherwise string, service client.ObjectKey, done func(endpoints) bool) error {
	return poll(ctx, fmt.Sprintf("the Service %s is changed, but %s", b.key, otherwise), func(ctx context.Context) (bool, error) {
		e, err := b.endpoints(ctx, service)
		return done(e), err
	})
}

// awaitPods waits until a Service has a ready pod, unless the one that it takes over from has none either.
func (b binder) awaitPods(ctx context.Context, from, to client.ObjectKey) error {
	return poll(ctx, fmt.Sprintf("the Service %s has no ready pod, though %s has", to, from), func(ctx context.Context) (bool, error) {
		old, err := b.endpoints(ctx, from)
		if err != nil {
			return false, err
		}
		next, err := b.endpoints(ctx, to)
		return len(next.pods) > 0 || len(old.pods) == 0, err
	})
}

func poll(ctx context.Context, otherwise string, done wait.ConditionWithContextFunc) error {
	if err := wait.PollUntilContextCancel(ctx, pollEvery, true, done); err != nil {
		return fmt.Errorf("%s. Run the command again to go on: %w", otherwise, err)
	}
	return nil
}
