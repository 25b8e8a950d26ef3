package binding

import (
	"slices"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// renameInSteps changes want so that no ready address gets another pod in one write, and no ready pod another address.
// Linkerd keys a named endpoint by its pod, and its proxies key it by its address. It tells them of the new key first
// and then removes the old one, so they would lose a renamed address, and keep the old address of a pod that has moved.
//
// Such an endpoint is terminating but serving for one write, so kube-proxy keeps its connections. One gateway is renamed at a time, and
// the others take the calls. The watch of each write brings the next step.
func renameInSteps(want *discoveryv1.EndpointSlice, have []discoveryv1.EndpointSlice) {
	n := slices.IndexFunc(have, func(s discoveryv1.EndpointSlice) bool { return s.Name == want.Name })
	if n < 0 {
		return
	}
	wasReady := map[string]discoveryv1.Endpoint{}
	readyPods := sets.New[client.ObjectKey]()
	for _, e := range have[n].Endpoints {
		if isReady(e) {
			wasReady[e.Addresses[0]] = e
			readyPods.Insert(podOf(e))
		}
	}
	readyPods.Delete(client.ObjectKey{})
	var renamed []*discoveryv1.Endpoint
	joining := false
	for i := range want.Endpoints {
		e := &want.Endpoints[i]
		old, stays := wasReady[e.Addresses[0]]
		switch {
		case !isReady(*e):
		case stays && podOf(old) != podOf(*e):
			e.TargetRef, e.NodeName = old.TargetRef, old.NodeName
			renamed = append(renamed, e)
		case stays:
		case readyPods.Has(podOf(*e)):
			withdraw(e)
		default:
			joining = true
		}
	}
	if len(renamed) > 0 && !joining {
		withdraw(renamed[0])
	}
}

func withdraw(e *discoveryv1.Endpoint) {
	e.Conditions = discoveryv1.EndpointConditions{Ready: new(false), Serving: new(true), Terminating: new(true)}
}

func isReady(e discoveryv1.Endpoint) bool { return ptr.Deref(e.Conditions.Ready, true) }

// podOf is the zero value for an endpoint without a name.
func podOf(e discoveryv1.Endpoint) client.ObjectKey {
	if e.TargetRef == nil {
		return client.ObjectKey{}
	}
	return client.ObjectKey{Namespace: e.TargetRef.Namespace, Name: e.TargetRef.Name}
}
