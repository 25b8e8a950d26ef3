//go:build meshes

package mesh_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	apiwatch "k8s.io/apimachinery/pkg/watch"
	"k8s.io/utils/ptr"

	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// linkerdRules is a model of Linkerd's destination controller and of a proxy, for Services with one port. It follows
// controller/api/destination/watcher of linkerd2 at the commit 40e8c05d:
//
//  1. Only ready endpoints count.
//  2. The controller keys an endpoint by its pod, or by its address if it names none.
//  3. For each write of a slice it sends the new and changed keys as additions, and then the lost keys as removals.
//  4. The proxy keys both by address.
type linkerdRules struct {
	mu sync.Mutex
	// bySlice has the address of each key. proxy has the addresses of each Service.
	bySlice map[string]map[string]string
	proxy   map[string]sets.Set[string]
	// emptied counts how often each Service has lost its last address.
	emptied map[string]int
	// versions has the latest resourceVersion of each slice.
	versions map[string]string
}

// followLinkerdRules applies the rules to each write of a slice in the shop, until the test ends.
func followLinkerdRules(t *testing.T, c *testbed.Cluster) *linkerdRules {
	l := &linkerdRules{bySlice: map[string]map[string]string{}, proxy: map[string]sets.Set[string]{}, emptied: map[string]int{}, versions: map[string]string{}}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	t.Cleanup(func() { cancel(); running.Wait() })
	events, err := c.Client().DiscoveryV1().EndpointSlices("shop").Watch(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName})
	noError(t, err)
	running.Go(func() {
		for event := range events.ResultChan() {
			if slice, ok := event.Object.(*discoveryv1.EndpointSlice); ok {
				l.apply(slice, event.Type == apiwatch.Deleted)
			}
		}
		if ctx.Err() == nil {
			t.Error("the watch of the EndpointSlices has ended early")
		}
	})
	return l
}

func (l *linkerdRules) apply(slice *discoveryv1.EndpointSlice, deleted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	service, before, after := slice.Labels[discoveryv1.LabelServiceName], l.bySlice[slice.Name], map[string]string{}
	for _, e := range slice.Endpoints {
		if deleted || !ptr.Deref(e.Conditions.Ready, true) {
			continue
		}
		address := fmt.Sprintf("%s:%d", e.Addresses[0], *slice.Ports[0].Port)
		if e.TargetRef == nil {
			after[address] = address
		} else {
			after[e.TargetRef.Namespace+"/"+e.TargetRef.Name] = address
		}
	}
	addresses := l.proxy[service].Clone()
	for key, address := range after {
		if before[key] != address {
			addresses.Insert(address)
		}
	}
	for key, address := range before {
		if _, kept := after[key]; !kept {
			addresses.Delete(address)
		}
	}
	if len(addresses) == 0 && len(l.proxy[service]) > 0 {
		l.emptied[service]++
	}
	l.bySlice[slice.Name], l.proxy[service], l.versions[slice.Name] = after, addresses, slice.ResourceVersion
}

func (l *linkerdRules) hasApplied(slice *discoveryv1.EndpointSlice) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.versions[slice.Name] == slice.ResourceVersion
}

func (l *linkerdRules) endpoints(service string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.proxy[service]))
}

func (l *linkerdRules) timesEmptied(service string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.emptied[service]
}
