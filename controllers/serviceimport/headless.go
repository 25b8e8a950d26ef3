package serviceimport

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// importedPod is one pod of a headless import.
type importedPod struct {
	id       federation.PodID
	hostname string // empty: DNS names it by its address
	ready    bool
	ports    []federation.ExportedPort // that it listens on
	carried  map[uint16]uint16         // see federation.PodSet.CarriedPorts
	// addresses are what DNS answers: the pod's own, or the cluster IPs of its Service here.
	addresses []string
}

// indexHeadless has the cache find the objects of a headless import. By label it would go through
// all of a namespace's, for each import in it.
func (c *Controller) indexHeadless(indexer client.FieldIndexer) error {
	const index = "headlessImport"
	for _, kind := range []client.Object{&corev1.Service{}, &discoveryv1.EndpointSlice{}} {
		err := indexer.IndexField(context.Background(), kind, index, func(o client.Object) []string {
			if name := o.GetLabels()[api.LabelHeadlessImport]; name != "" {
				return []string{name}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	c.madeFor = func(name string) client.ListOption { return client.MatchingFields{index: name} }
	return nil
}

// deriveHeadless gives each pod of a headless import an address, and writes the slices that DNS
// answers from.
func (c *Controller) deriveHeadless(ctx context.Context, view *reconcile.View, i *mcs.ServiceImport, m merged, out *outcome) error {
	name := nameOf(i)
	if err := c.dropDerived(ctx, name.Namespace, DerivedName(name)); err != nil { // it may have had a ClusterSet IP
		return err
	}
	pods := importedPods(view, name, m)
	out.direct, out.idle = view.FlatPodNetwork, len(pods) == 0
	out.portless = portlessClusters(pods)
	out.forbidden = !slices.ContainsFunc(m.clusters, func(cluster string) bool {
		return !slices.Contains(view.ForbiddenPods[name], federation.ClusterName(cluster))
	})
	var listed map[federation.PodID]bool
	var err error
	if !out.direct {
		listed, err = c.writePodServices(ctx, view, i, m, pods, out)
	}
	if err == nil && out.propagating {
		err = c.keepLastAnswers(ctx, name, pods, out)
	}
	if err != nil {
		return err
	}
	want := dnsSlices(name, pods)
	out.slices = len(want) > 0
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if err := out.record(c.writeSlice(ctx, i, want[key])); err != nil {
			return err
		}
	}
	if err := c.dropDNSSlices(ctx, name, want); err != nil {
		return err
	}
	if err := c.writeFamilies(ctx, i, want); err != nil {
		return err
	}
	if out.direct { // Services go only now, when DNS no longer has their addresses
		return c.dropPodServices(ctx, name)
	}
	return c.retirePodServices(ctx, name, listed)
}

// keepLastAnswers is for an import whose ready pods all wait for their addresses to work. The pods that DNS answers with then stay
// there, although they are no longer ready: in a rollout they serve for a few seconds more.
func (c *Controller) keepLastAnswers(ctx context.Context, name federation.ServiceName, pods []importedPod, out *outcome) error {
	answered := func(p importedPod) bool { return p.ready && len(p.addresses) > 0 }
	if slices.ContainsFunc(pods, answered) {
		return nil
	}
	var list discoveryv1.EndpointSliceList
	if err := c.client.List(ctx, &list, client.InNamespace(name.Namespace), c.madeFor(name.Name)); err != nil {
		return err
	}
	published := addressesOf(slices.DeleteFunc(list.Items, func(s discoveryv1.EndpointSlice) bool { return s.Labels[mcs.LabelServiceName] == "" }))
	for i := range pods {
		pods[i].ready = len(pods[i].addresses) > 0 && slices.Contains(published, pods[i].addresses[0])
	}
	out.unpublished = !slices.ContainsFunc(pods, answered)
	return nil
}

// dropHeadless deletes what an import had while it was headless.
func (c *Controller) dropHeadless(ctx context.Context, name federation.ServiceName) error {
	if err := c.dropDNSSlices(ctx, name, nil); err != nil {
		return err
	}
	return c.dropPodServices(ctx, name)
}

// importedPods are the pods of all members that this cluster may call. Those of a cluster that
// cannot be reached are not ready, as those of a lost node are; unless no other pod is ready, for a
// wrong verdict must not take the last address away.
func importedPods(view *reconcile.View, name federation.ServiceName, m merged) []importedPod {
	var pods []importedPod
	lost := map[federation.ClusterName]bool{}
	for _, export := range federation.Callable(view.Exports[name], view.Self) {
		member := slices.IndexFunc(view.Members, func(m reconcile.MemberView) bool { return m.Name == export.Cluster })
		if member < 0 || slices.Contains(view.ForbiddenPods[name], export.Cluster) {
			continue
		}
		verdict := view.Members[member].Verdict.Kind
		if verdict.Dead() {
			rank, _ := routing.RankPath(verdict, view.Members[member].Via, routing.Rule(view.InForce(), name, view.Exports[name]).Residencies, view.Locations)
			lost[export.Cluster] = !rank.Works() && (verdict == federation.ClusterDown || !view.FlatPodNetwork)
		}
		for _, set := range export.Pods {
			carried := set.CarriedPorts(&export)
			for _, p := range set.Pods {
				pod := importedPod{id: federation.PodID{Cluster: export.Cluster, Name: p.Name()}, hostname: p.Hostname, ready: p.Ready, ports: set.Ports, carried: carried}
				if p.Undialable {
					pod.carried = nil
				}
				for _, address := range p.Addresses {
					pod.addresses = append(pod.addresses, address.String())
				}
				pods = append(pods, pod)
			}
		}
	}
	if !m.properties.PublishNotReady && slices.ContainsFunc(pods, func(p importedPod) bool { return p.ready && !lost[p.id.Cluster] }) {
		for i := range pods {
			pods[i].ready = pods[i].ready && !lost[pods[i].id.Cluster]
		}
	}
	return pods
}

// dnsSlices has one EndpointSlice for each source cluster, IP family and set of ports, by name.
func dnsSlices(name federation.ServiceName, pods []importedPod) map[string]*discoveryv1.EndpointSlice {
	out := map[string]*discoveryv1.EndpointSlice{}
	for _, pod := range pods {
		for _, address := range pod.addresses {
			family := addressType(address)
			key := DerivedName(name) + "-dns-" + digest(fmt.Sprint(pod.id.Cluster, "/", family, "/", pod.ports))
			slice := out[key]
			if slice == nil {
				slice = &discoveryv1.EndpointSlice{AddressType: family, Namespace: name.Namespace, Name: key, Labels: map[string]string{
					api.LabelHeadlessImport: name.Name, mcs.LabelServiceName: name.Name, mcs.LabelSourceCluster: string(pod.id.Cluster),
				}}
				for _, p := range pod.ports {
					slice.Ports = append(slice.Ports, endpointPort(p))
				}
				out[key] = slice
			}
			slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{
				Addresses: []string{address}, Hostname: pointer(pod.hostname), Conditions: discoveryv1.EndpointConditions{Ready: ptr.To(pod.ready)},
			})
		}
	}
	return out
}

// dropDNSSlices deletes a headless import's slices for DNS, but for those that stay.
func (c *Controller) dropDNSSlices(ctx context.Context, name federation.ServiceName, stay map[string]*discoveryv1.EndpointSlice) error {
	var list discoveryv1.EndpointSliceList
	if err := c.client.List(ctx, &list, client.InNamespace(name.Namespace), c.madeFor(name.Name)); err != nil {
		return err
	}
	for i := range list.Items {
		if slice := &list.Items[i]; managed(slice) && stay[slice.Name] == nil {
			if err := c.discard(ctx, slice); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeFamilies gives a headless import the IP families that DNS has addresses of. Without any pod
// it keeps those that it had.
func (c *Controller) writeFamilies(ctx context.Context, i *mcs.ServiceImport, dns map[string]*discoveryv1.EndpointSlice) error {
	if len(dns) == 0 {
		return nil
	}
	before := i.DeepCopy()
	var families []corev1.IPFamily
	for _, slice := range dns {
		families = append(families, corev1.IPFamily(slice.AddressType))
	}
	slices.Sort(families)
	i.Spec.IPFamilies = slices.Compact(families)
	return c.patch(ctx, before, i)
}
