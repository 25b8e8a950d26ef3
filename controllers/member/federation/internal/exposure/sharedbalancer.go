package exposure

import (
	"context"
	"errors"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// One load balancer serves all replicas, each on a port of its own. A selector cannot say that, so the Service has
// none, and each of its ports gets an EndpointSlice with the one pod of the port's name.

// sharedSliceManager differs from api.ManagedBy, whose slices belong to imports.
const sharedSliceManager = "gateway." + api.ManagedBy

func (g *Gateways) sharedBalancers(ctx context.Context) ([]corev1.Service, error) {
	var list corev1.ServiceList
	err := g.client.List(ctx, &list, client.InNamespace(g.namespace), client.HasLabels{api.LabelGatewayPorts})
	return list.Items, err
}

// exposedShared adds the addresses at which a shared load balancer exposes the replicas.
func (g *Gateways) exposedShared(ctx context.Context, at *Addresses) error {
	services, err := g.sharedBalancers(ctx)
	for i := range services {
		for _, port := range services[i].Spec.Ports {
			expose(at, port.Name, ingressHosts(&services[i]), port.Port)
		}
	}
	return err
}

// backShared writes the EndpointSlices of a shared load balancer. Those of a port that was removed select
// nothing, and go with the Service.
func (g *Gateways) backShared(ctx context.Context) error {
	services, err := g.sharedBalancers(ctx)
	errs := []error{err}
	for i := range services {
		for _, port := range services[i].Spec.Ports {
			errs = append(errs, g.backPort(ctx, &services[i], port))
		}
	}
	return errors.Join(errs...)
}

func (g *Gateways) backPort(ctx context.Context, service *corev1.Service, port corev1.ServicePort) error {
	var pod corev1.Pod
	if err := g.reader.Get(ctx, types.NamespacedName{Namespace: g.namespace, Name: port.Name}, &pod); client.IgnoreNotFound(err) != nil {
		return err
	}
	for _, family := range service.Spec.IPFamilies {
		slice := &discoveryv1.EndpointSlice{Namespace: g.namespace, Name: service.Name + "-" + port.Name + "-" + strings.ToLower(string(family))}
		_, err := controllerutil.CreateOrUpdate(ctx, g.client, slice, func() error {
			slice.Labels = map[string]string{discoveryv1.LabelServiceName: service.Name, discoveryv1.LabelManagedBy: sharedSliceManager}
			copyUsersLabels(&slice.ObjectMeta, service)
			slice.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Service", Name: service.Name, UID: service.UID}}
			slice.AddressType, slice.Endpoints = discoveryv1.AddressType(family), podEndpoints(&pod, family)
			slice.Ports = []discoveryv1.EndpointPort{{Name: &port.Name, Protocol: &port.Protocol, Port: &port.TargetPort.IntVal}}
			return nil
		})
		if err != nil && !apierrors.IsAlreadyExists(err) && !apierrors.IsConflict(err) { // else the cache is behind our own write
			return err
		}
	}
	return nil
}

// podEndpoints has the pod whether it is ready or not: it becomes ready only once peers have reached it.
func podEndpoints(pod *corev1.Pod, family corev1.IPFamily) []discoveryv1.Endpoint {
	for _, ip := range pod.Status.PodIPs {
		if familyOf(ip.IP) == family {
			return []discoveryv1.Endpoint{{
				Addresses: []string{ip.IP}, Conditions: discoveryv1.EndpointConditions{Ready: new(true)}, NodeName: &pod.Spec.NodeName,
				TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
			}}
		}
	}
	return nil
}
