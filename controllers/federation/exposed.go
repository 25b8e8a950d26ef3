package federation

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
)

// gatewayPortName is the port of a gateway's Service that peers connect to.
const gatewayPortName = "tunnel"

// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=pods,verbs=get

// exposed finds where the Services in front of the gateways expose them, one
// Service for each replica. An instance whose Service has no address yet maps to "".
func (c *Controller) exposed(ctx context.Context, s *engine.Settings) error {
	var list corev1.ServiceList
	if err := c.client.List(ctx, &list, client.InNamespace(c.namespace), client.HasLabels{api.LabelGatewayInstance}); err != nil {
		return err
	}
	slices.SortFunc(list.Items, func(a, b corev1.Service) int { // the chart's Service replaces one that scaling has added
		return cmp.Or(cmp.Compare(b.Labels[labelScaled], a.Labels[labelScaled]), cmp.Compare(a.Name, b.Name))
	})
	for i := range list.Items {
		service := &list.Items[i]
		instance := service.Labels[api.LabelGatewayInstance]
		port := gatewayPort(service)
		if instance == "" || port == nil {
			continue
		}
		var hosts []string
		number := port.Port
		switch service.Spec.Type {
		case corev1.ServiceTypeLoadBalancer:
			hosts = ingressHosts(service)
		case corev1.ServiceTypeNodePort:
			var err error
			if hosts, err = c.nodeOf(ctx, instance, service.Spec.IPFamilies); err != nil {
				return err
			}
			number = port.NodePort
		default:
			continue // not meant for other clusters
		}
		expose(s, instance, hosts, number)
	}
	if err := c.exposedShared(ctx, s); err != nil {
		return err
	}
	return c.replicas(ctx, s)
}

// expose notes where a Service exposes a gateway. Without a host or port it takes nothing from an earlier Service.
func expose(s *engine.Settings, instance string, hosts []string, port int32) {
	if s.Exposed == nil {
		s.Exposed = map[string]string{}
	}
	if _, known := s.Exposed[instance]; !known {
		s.Exposed[instance] = ""
	}
	if len(hosts) > 0 && port != 0 {
		s.Exposed[instance] = hostPort(hosts[0], port)
		describe(s, instance, func(r *engine.Replica) { r.SecondIP = secondIP(hosts) })
	}
}

func hostPort(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// gatewayPort is the port of that name, or the only one there is.
func gatewayPort(service *corev1.Service) *corev1.ServicePort {
	for i, p := range service.Spec.Ports {
		if p.Name == gatewayPortName || len(service.Spec.Ports) == 1 {
			return &service.Spec.Ports[i]
		}
	}
	return nil
}

// ingressHosts are what the load balancer says of itself: addresses before names,
// since a name depends on every peer's DNS.
func ingressHosts(service *corev1.Service) (hosts []string) {
	ingress := slices.Clone(service.Status.LoadBalancer.Ingress)
	slices.SortStableFunc(ingress, func(a, b corev1.LoadBalancerIngress) int {
		return cmp.Compare(strconv.FormatBool(a.IP == ""), strconv.FormatBool(b.IP == ""))
	})
	for _, i := range ingress {
		if host := cmp.Or(i.IP, i.Hostname); host != "" {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// nodeOf are the addresses of the node that runs a gateway, of its Service's IP families; none while it has no node.
func (c *Controller) nodeOf(ctx context.Context, pod string, families []corev1.IPFamily) ([]string, error) {
	var p corev1.Pod
	if err := c.reader.Get(ctx, types.NamespacedName{Namespace: c.namespace, Name: pod}, &p); err != nil || p.Status.HostIP == "" {
		return nil, client.IgnoreNotFound(err)
	}
	served := slices.DeleteFunc(nodeIPs(&p), func(ip string) bool { return !slices.Contains(families, familyOf(ip)) })
	if len(served) == 0 {
		return []string{p.Status.HostIP}, nil
	}
	return served, nil
}

func familyOf(ip string) corev1.IPFamily {
	if strings.Contains(ip, ":") {
		return corev1.IPv6Protocol
	}
	return corev1.IPv4Protocol
}

// addressed says of connected gateways which ones cannot be advertised yet, or at addresses
// that nobody reaches.
func addressed(gateways finding, v *engine.View, s engine.Settings) finding {
	if fault := misaddressed(s.GatewayAddresses); gateways.ok && fault != "" {
		return finding{reason: api.ReasonAddressInvalid, message: "spec.gateway.addresses: " + fault}
	}
	var waiting []string
	for _, g := range v.Gateways {
		listed := func(a federation.GatewayAddress) bool { return a.Instance == g.Instance }
		if _, isPod := s.Exposed[g.Instance]; gateways.ok && isPod && g.Connected && !g.Draining && len(s.GatewayAddresses) > 0 &&
			!outboundOnly(s.GatewayAddresses) && !slices.ContainsFunc(s.GatewayAddresses, listed) {
			gateways.message += fmt.Sprintf("; %s serves only this cluster's clients, because spec.gateway.addresses has no address for it", g.Instance)
		}
		if address, known := s.Exposed[g.Instance]; g.Connected && !g.Draining && known && address == "" && len(s.GatewayAddresses) == 0 {
			waiting = append(waiting, g.Instance)
		}
	}
	if !gateways.ok || len(waiting) == 0 {
		return gateways
	}
	return finding{reason: api.ReasonAddressPending, message: "the Services of " + strings.Join(waiting, ", ") + " have no external address yet: " +
		"wait for the load balancer, choose another way to expose the gateways, or give spec.gateway.addresses"}
}

// misaddressed says which of the addresses given by hand cannot work; "" is none. They are
// advertised all the same: the others may do.
func misaddressed(addresses []federation.GatewayAddress) string {
	var faults []string
	seen := map[string]string{}
	for _, a := range addresses {
		_, port, _ := net.SplitHostPort(a.Address)
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			faults = append(faults, fmt.Sprintf("%s of %s has no port that exists, 1 to 65535", a.Address, a.Instance))
		}
		if other, twice := seen[a.Address]; twice {
			faults = append(faults, fmt.Sprintf("%s is given for %s and for %s: each needs its own, since peers connect to each one", a.Address, other, a.Instance))
		}
		seen[a.Address] = a.Instance
	}
	return strings.Join(faults, "; ")
}

// ofGateway asks for a look when a gateway's Service changes.
func (c *Controller) ofGateway(ctx context.Context, service client.Object) []reconcile.Request {
	if service.GetNamespace() != c.namespace || service.GetLabels()[api.LabelGatewayInstance] == "" && service.GetLabels()[api.LabelGatewayPorts] == "" {
		return nil
	}
	return c.all(ctx)
}
