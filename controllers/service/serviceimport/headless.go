package serviceimport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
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

const (
	// podRetention is how long the Service of a pod with a hostname outlives the pod. The pod gets the
	// same address when it is back, and clients that resolve a name only once go on working.
	podRetention = time.Hour
	// maxRetainedPods bounds these Services for one import; those absent longest go first.
	maxRetainedPods = federation.MaxExportPods
)

// writePodServices gives each pod a derived Service, and replaces its addresses by that Service's.
// A pod whose Service is refused has none; the others are not held up by it. It returns the pods that need a Service.
func (c *Controller) writePodServices(ctx context.Context, view *reconcile.View, i *mcs.ServiceImport, m merged, pods []importedPod, out *outcome) (map[federation.PodID]bool, error) {
	defer c.tell()
	listed := map[federation.PodID]bool{}
	for n := range pods {
		pod := &pods[n]
		pod.addresses = nil
		if len(pod.carried) == 0 {
			continue
		}
		listed[pod.id] = true
		if err := out.record(c.writePodService(ctx, view, i, m, pod, out)); err != nil {
			return nil, err
		}
		pod.hostname = pod.id.Name // DNS would name it by the address of its Service, which differs between clusters
	}
	out.idle = len(listed) == 0
	return listed, nil
}

func (c *Controller) writePodService(ctx context.Context, view *reconcile.View, i *mcs.ServiceImport, m merged, pod *importedPod, out *outcome) error {
	who := owner{service: nameOf(i), pod: pod.id}
	wanted := map[uint16]string{}
	for _, servicePort := range pod.carried {
		wanted[servicePort] = "" // unread: a connection to one pod has nothing to balance
	}
	egress, err := c.ports.allot(who, wanted)
	out.exhausted = out.exhausted || errors.Is(err, errExhausted)
	d := podService(who, pod, egress)
	d.dualStack = dualStack(view, m)
	service, err := c.writeService(ctx, i, d)
	if service != nil { // a Service whose update is refused still has its address
		pod.addresses = service.Spec.ClusterIPs
	}
	if err != nil {
		return err
	}
	c.ports.confirm(who) // only now: the annotation is written
	err = c.writeSlices(ctx, view, i, service, d, out)
	if left := c.propagation.left(client.ObjectKeyFromObject(service), c.now()); left > 0 && pod.ready {
		pod.ready, out.propagating, out.wait = false, true, sooner(out.wait, left)
	}
	return err
}

// podService is the Service that leads to one pod, on the ports that the pod listens on. egress is
// by the port of the exported Service.
func podService(who owner, pod *importedPod, egress map[uint16]uint16) derived {
	d := derived{
		owner: who, name: DerivedName(who.service) + "-" + digest(pod.id.String()), egress: map[uint16]uint16{},
		labels:      map[string]string{api.LabelHeadlessImport: who.service.Name, api.LabelPodCluster: string(pod.id.Cluster), api.LabelPodName: pod.id.Name},
		annotations: map[string]string{api.AnnotationEgressPorts: format(egress), api.AnnotationPodHostname: strconv.FormatBool(pod.hostname != "")},
	}
	for _, p := range pod.ports {
		if !slices.ContainsFunc(d.ports, func(q federation.ExportedPort) bool { return q.Of(who.service) == p.Of(who.service) }) {
			d.ports = append(d.ports, p)
		}
	}
	for own, servicePort := range pod.carried {
		if port, has := egress[servicePort]; has {
			d.egress[own] = port
		}
	}
	return d
}

// retirePodServices deletes the Services of pods that are not listed, once their retention is over.
func (c *Controller) retirePodServices(ctx context.Context, name federation.ServiceName, listed map[federation.PodID]bool) error {
	defer c.tell()
	services, err := c.podServices(ctx, name)
	if err != nil {
		return err
	}
	now := c.now()
	absent := slices.DeleteFunc(services, func(s *corev1.Service) bool { return listed[podOf(s)] })
	slices.SortFunc(absent, func(a, b *corev1.Service) int { return absentSince(b, now).Compare(absentSince(a, now)) })
	retained := 0
	for _, s := range absent {
		since := absentSince(s, now)
		if s.Annotations[api.AnnotationPodHostname] == "true" && now.Sub(since) < podRetention && retained < maxRetainedPods {
			retained++
			listed[podOf(s)] = true
			err = c.retain(ctx, s, since)
		} else {
			err = c.dropDerived(ctx, s.Namespace, s.Name)
		}
		if err != nil {
			return err
		}
	}
	c.ports.releasePods(name, listed)
	return nil
}

// retain keeps an absent pod's address, and lets it lead nowhere: nobody updates its slices meanwhile.
func (c *Controller) retain(ctx context.Context, s *corev1.Service, since time.Time) error {
	if err := c.dropGatewaySlices(ctx, s, federation.TCP); err != nil {
		return err
	}
	want := s.DeepCopy()
	metav1.SetMetaDataAnnotation(&want.ObjectMeta, api.AnnotationPodAbsentSince, since.UTC().Format(time.RFC3339))
	return c.patch(ctx, s, want)
}

// absentSince is now for a pod that has only just been missed.
func absentSince(s *corev1.Service, now time.Time) time.Time {
	if since, err := time.Parse(time.RFC3339, s.Annotations[api.AnnotationPodAbsentSince]); err == nil {
		return since
	}
	return now
}

// dropPodServices deletes the Services of all of an import's pods.
func (c *Controller) dropPodServices(ctx context.Context, name federation.ServiceName) error {
	services, err := c.podServices(ctx, name)
	if err != nil {
		return err
	}
	for _, s := range services {
		if err := c.dropDerived(ctx, s.Namespace, s.Name); err != nil {
			return err
		}
	}
	c.ports.releasePods(name, nil)
	c.tell()
	return nil
}

// adoptPods makes the allotment of an import's pods what their Services' annotations say.
func (c *Controller) adoptPods(ctx context.Context, i *mcs.ServiceImport) error {
	services, err := c.podServices(ctx, nameOf(i))
	if err != nil {
		return err
	}
	stay := map[federation.PodID]bool{}
	for _, s := range services {
		stay[podOf(s)] = true
	}
	c.ports.releasePods(nameOf(i), stay)
	for _, s := range services {
		said, _ := parse(s.Annotations[api.AnnotationEgressPorts]) // what cannot be read is allotted anew
		ports := map[uint16]routing.EgressPort{}
		for number, port := range said {
			ports[number] = routing.EgressPort{Port: port}
		}
		c.ports.mirror(owner{service: nameOf(i), pod: podOf(s)}, ports)
	}
	return nil
}

func (c *Controller) podServices(ctx context.Context, name federation.ServiceName) ([]*corev1.Service, error) {
	var list corev1.ServiceList
	if err := c.client.List(ctx, &list, client.InNamespace(name.Namespace), c.madeFor(name.Name)); err != nil {
		return nil, err
	}
	var out []*corev1.Service
	for i := range list.Items {
		if s := &list.Items[i]; managed(s) && podOf(s).Name != "" {
			out = append(out, s)
		}
	}
	return out, nil
}

func podOf(s *corev1.Service) federation.PodID {
	return federation.PodID{Cluster: federation.ClusterName(s.Labels[api.LabelPodCluster]), Name: s.Labels[api.LabelPodName]}
}
