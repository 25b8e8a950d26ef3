package exposure

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Addresses says where the gateways are reached. The maps' keys are the names of the gateways' pods.
type Addresses struct {
	// Static is spec.gateway.addresses. If it has entries, no other address is advertised.
	Static []federation.GatewayAddress
	// Exposed is the host and port of each gateway's Service, or "" while it has none.
	Exposed map[string]string
	// Replicas is each gateway's zone, and its address in the other IP family.
	Replicas map[string]reconcile.Replica
}

// Apply adds the discovered addresses to s.
func (at Addresses) Apply(s *engine.Settings) { s.Exposed, s.Replicas = at.Exposed, at.Replicas }

// gatewayPortName is the port of a gateway's Service that peers connect to.
const gatewayPortName = "tunnel"

// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=pods,verbs=get

// exposed fills at.Exposed with the external address of each gateway replica's own Service, or "" if that Service has none yet.
func (g *Gateways) exposed(ctx context.Context, at *Addresses) error {
	var list corev1.ServiceList
	if err := g.client.List(ctx, &list, client.InNamespace(g.namespace), client.HasLabels{api.LabelGatewayInstance}); err != nil {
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
			if hosts, err = g.nodeOf(ctx, instance, service.Spec.IPFamilies); err != nil {
				return err
			}
			number = port.NodePort
		default:
			continue // not meant for other clusters
		}
		expose(at, instance, hosts, number)
	}
	return nil
}

// expose records a gateway's address. Without a host or port, an address from an earlier Service stays.
func expose(at *Addresses, instance string, hosts []string, port int32) {
	if at.Exposed == nil {
		at.Exposed = map[string]string{}
	}
	if _, known := at.Exposed[instance]; !known {
		at.Exposed[instance] = ""
	}
	if len(hosts) > 0 && port != 0 {
		at.Exposed[instance] = hostPort(hosts[0], port)
		describe(at, instance, func(r *reconcile.Replica) { r.SecondIP = secondIP(hosts) })
	}
}

func hostPort(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// gatewayPort returns the port named gatewayPortName, or the only port of the Service.
func gatewayPort(service *corev1.Service) *corev1.ServicePort {
	for i, p := range service.Spec.Ports {
		if p.Name == gatewayPortName || len(service.Spec.Ports) == 1 {
			return &service.Spec.Ports[i]
		}
	}
	return nil
}

// ingressHosts returns a load balancer's IPs, then its host names. IPs are preferred, because a name must resolve in every peer cluster.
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

// nodeOf returns the IPs of the node that runs a gateway pod, in the given IP families, or its primary IP if none matches.
// It returns nil while the pod has no node.
func (g *Gateways) nodeOf(ctx context.Context, pod string, families []corev1.IPFamily) ([]string, error) {
	var p corev1.Pod
	if err := g.reader.Get(ctx, types.NamespacedName{Namespace: g.namespace, Name: pod}, &p); err != nil || p.Status.HostIP == "" {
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
