package clusterdns

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const autoModeWay = "add the rule to a Corefile of your own that the nodes' NodeClass names, as docs/reference/dns.md#eks-auto-mode describes"

var (
	errAutoMode = errors.New("this is EKS Auto Mode, where each node runs CoreDNS itself: install with --dns=skip and a fixed dns.clusterIP, and " + autoModeWay)

	errAutopilot = errors.New("this is GKE Autopilot, whose Cloud DNS cannot forward " + Zone + " to a Service: install with --set dns.enabled=false, " +
		"and give each import a cluster.local name with `causewayctl bind NAMESPACE/SERVICE`")
)

// anyNode returns the name of a node with the labels. It is empty if there is none, or if nodes may not be listed.
func anyNode(ctx context.Context, kube client.Reader, labels client.MatchingLabels) string {
	var nodes metav1.PartialObjectMetadataList
	nodes.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	if err := kube.List(ctx, &nodes, labels, client.Limit(1)); err != nil || len(nodes.Items) == 0 {
		return ""
	}
	return nodes.Items[0].Name
}

func hasAutoModeNodes(ctx context.Context, kube client.Reader) bool {
	return anyNode(ctx, kube, client.MatchingLabels{"eks.amazonaws.com/compute-type": "auto"}) != ""
}

// isAutopilot goes by the nodes' names, which begin with gke- in a Standard cluster.
func isAutopilot(ctx context.Context, kube client.Reader) bool {
	return strings.HasPrefix(anyNode(ctx, kube, nil), "gk3-")
}

// eksNotes say where EKS undoes or bypasses a rule in CoreDNS's ConfigMap.
func eksNotes(ctx context.Context, kube client.Reader, dns coreDNS, service netip.Addr) (notes []string) {
	// The add-on applies its objects as the field manager eks.
	if slices.ContainsFunc(dns.deployment.ManagedFields, func(e metav1.ManagedFieldsEntry) bool { return e.Manager == "eks" }) {
		notes = append(notes, fmt.Sprintf("warning: CoreDNS is an add-on of EKS, whose next update may remove the rule: add this block to `corefile` "+
			"in the add-on's configuration values, as docs/reference/dns.md#the-coredns-add-on-of-eks describes\n%s", serverBlock(Zone+":53", service)))
	}
	if hasAutoModeNodes(ctx, kube) {
		notes = append(notes, "warning: pods on the nodes of EKS Auto Mode ask their node's own CoreDNS, which lacks the rule: "+autoModeWay)
	}
	return notes
}
