package clusterdns

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// provider is the configuration of a cluster's DNS. service is the address of our Service.
type provider interface {
	// find returns our entry, or nil if there is none. Somebody else's entry for the zone is an error.
	find(service netip.Addr) (*entry, error)
	// forward returns the change that adds our entry, or corrects its address.
	forward(service netip.Addr) (Change, error)
	// loading tells the user how a change takes effect.
	loading() string
}

// entry is our forwarding rule as it is configured.
type entry struct {
	place  string
	target netip.Addr // not valid if the rule names no single address
	// overUDP is set for a server block without force_tcp, and outdated if Causeway wrote it so.
	overUDP, outdated bool
}

// udpNote says what a rule needs that forwards over UDP; "" for any other.
func (e *entry) udpNote() string {
	const needs = "the rule forwards over UDP, which a firewall between nodes must admit to port 1053: "
	switch {
	case e.outdated:
		return needs + "`causewayctl dns install` changes it to TCP"
	case e.overUDP:
		return needs + "add " + forceTCP + " to its forward plugin to use TCP"
	}
	return ""
}

// byHand is the remedy wherever this package does not know what to write.
const byHand = "forward the zone by hand as docs/reference/dns.md describes"

var errOpenShift = errors.New("this is OpenShift, whose DNS operator overwrites the Corefile: add " + Zone + " to dns.operator/default as docs/reference/dns.md describes")

// detect goes by the ConfigMap that the running DNS mounts: clusters often keep one of a DNS that they no longer use.
func detect(ctx context.Context, kube client.Reader) (provider, error) {
	var deployments appsv1.DeploymentList
	if err := kube.List(ctx, &deployments, client.InNamespace(metav1.NamespaceSystem)); err != nil {
		return nil, fmt.Errorf("looking for the cluster's DNS: %w", err)
	}
	coreDNS, kubeDNS := mounting(deployments.Items, coreDNSName), mounting(deployments.Items, kubeDNSName)
	switch {
	case coreDNS == nil && isAutopilot(ctx, kube):
		return nil, errAutopilot
	case coreDNS != nil && kubeDNS != nil && coreDNS != kubeDNS:
		return nil, fmt.Errorf("both CoreDNS (Deployment %s) and kube-dns (Deployment %s) run in kube-system: scale the unused one to zero, or %s", coreDNS.Name, kubeDNS.Name, byHand)
	case coreDNS != nil:
		return readCoreDNS(ctx, kube, coreDNS)
	case kubeDNS != nil:
		cm, err := configMap(ctx, kube, kubeDNSName)
		return stubDomains{cm}, err
	}
	if kube.Get(ctx, client.ObjectKey{Name: "openshift-dns"}, &corev1.Namespace{}) == nil {
		return nil, errOpenShift
	}
	if hasAutoModeNodes(ctx, kube) {
		return nil, errAutoMode
	}
	return nil, fmt.Errorf("the cluster's DNS is of an unknown kind: no running Deployment in kube-system mounts the ConfigMap %s or %s; %s", coreDNSName, kubeDNSName, byHand)
}

// mounting returns the first Deployment with replicas that has a volume of the ConfigMap.
func mounting(deployments []appsv1.Deployment, name string) *appsv1.Deployment {
	for i := range deployments {
		d := &deployments[i]
		if (d.Spec.Replicas == nil || *d.Spec.Replicas > 0) && volume(d, name) != nil {
			return d
		}
	}
	return nil
}

func volume(d *appsv1.Deployment, name string) *corev1.ConfigMapVolumeSource {
	volumes := d.Spec.Template.Spec.Volumes
	if i := slices.IndexFunc(volumes, func(v corev1.Volume) bool { return v.ConfigMap != nil && v.ConfigMap.Name == name }); i >= 0 {
		return volumes[i].ConfigMap
	}
	return nil
}

// serviceAddress is not valid if the Service does not exist or has no address.
func serviceAddress(ctx context.Context, kube client.Reader, namespace string) (netip.Addr, error) {
	var service corev1.Service
	if err := kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: ServiceName}, &service); client.IgnoreNotFound(err) != nil {
		return netip.Addr{}, fmt.Errorf("reading Service %s/%s: %w", namespace, ServiceName, err)
	}
	return nameserver(service.Spec.ClusterIP), nil
}

// nameserver reads "address" or "address:53"; anything else is not valid.
func nameserver(text string) netip.Addr {
	if withPort, err := netip.ParseAddrPort(text); err == nil && withPort.Port() == 53 {
		return withPort.Addr()
	}
	if address, err := netip.ParseAddr(text); err == nil {
		return address
	}
	return netip.Addr{}
}

// overwritten refuses a ConfigMap that the cluster's add-on manager puts back every minute.
func overwritten(cm *corev1.ConfigMap) error {
	const mode = "addonmanager.kubernetes.io/mode"
	if cm.Labels[mode] == "Reconcile" {
		return fmt.Errorf("ConfigMap %s/%s has the label %s=Reconcile, so the cluster undoes every edit: use your provider's setting for stub domains, see docs/reference/dns.md", cm.Namespace, cm.Name, mode)
	}
	return nil
}
