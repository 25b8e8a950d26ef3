package serviceimport

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/routing"
)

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
