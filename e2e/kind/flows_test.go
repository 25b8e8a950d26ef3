//go:build e2ekind

package kind_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// trackedFlow matches a line of conntrack: the protocol, and the reply's source, destination and source port. Those are the
// addresses that the receiving pod sees.
var trackedFlow = regexp.MustCompile(`(?m)^(tcp|udp) .* dport=\d+ .*src=(\S+) dst=(\S+) sport=(\d+) `)

// checkFlows holds the connections that a node tracks against Causeway's NetworkPolicies, which the lab's network does not
// enforce. It returns the kinds of flows that it has seen, as "source>destination:port".
func checkFlows(t *testing.T, cluster string) (seen []string) {
	var pods corev1.PodList
	var policies networkingv1.NetworkPolicyList
	noError(t, json.Unmarshal([]byte(kubectl(t, cluster, "get", "pods", "--all-namespaces", "--output=json")), &pods))
	noError(t, json.Unmarshal([]byte(kubectl(t, cluster, system, "get", "networkpolicies", "--output=json")), &policies))
	byIP := map[string]corev1.Pod{}
	for _, pod := range pods.Items {
		if !pod.Spec.HostNetwork {
			byIP[pod.Status.PodIP] = pod
		}
	}
	own, err := lab.Exec(t.Context(), cluster, "ip", "-oneline", "address")
	noError(t, err)
	table, err := lab.Exec(t.Context(), cluster, "conntrack", "--dump")
	for _, m := range trackedFlow.FindAllStringSubmatch(must(t, table, err), -1) {
		to, from := byIP[m[2]], byIP[m[3]]
		if strings.Contains(own, " "+m[3]+"/") && from.Name == "" {
			continue // a pod's node may always connect to it
		}
		name := fmt.Sprintf("%s>%s:%s", cmp.Or(from.Labels["app.kubernetes.io/name"], from.Labels["app"], "outside"), to.Labels["app.kubernetes.io/name"], m[4])
		for _, p := range policies.Items {
			open := slices.ContainsFunc(p.Spec.Egress, func(r networkingv1.NetworkPolicyEgressRule) bool { return len(r.To)+len(r.Ports) == 0 })
			if selects(p.Spec.PodSelector, from) && slices.Contains(p.Spec.PolicyTypes, networkingv1.PolicyTypeEgress) && !open {
				t.Errorf("%s restricts what %s dials", p.Name, from.Name)
			}
			if !selects(p.Spec.PodSelector, to) {
				continue
			}
			if seen = append(seen, name); !slices.ContainsFunc(p.Spec.Ingress, func(r networkingv1.NetworkPolicyIngressRule) bool { return admits(r, from, m[1], m[4]) }) {
				t.Errorf("in %s, the NetworkPolicy %s would drop %s (%s)", cluster, p.Name, name, m[0])
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(seen)))
}

func selects(s metav1.LabelSelector, pod corev1.Pod) bool {
	selector, err := metav1.LabelSelectorAsSelector(&s)
	return err == nil && pod.Namespace == "causeway-system" && selector.Matches(labels.Set(pod.Labels))
}

// admits knows the forms that the chart's defaults have. Any other admits nothing.
func admits(rule networkingv1.NetworkPolicyIngressRule, from corev1.Pod, protocol, port string) bool {
	return (len(rule.Ports) == 0 || slices.ContainsFunc(rule.Ports, func(p networkingv1.NetworkPolicyPort) bool {
		return strings.EqualFold(string(*p.Protocol), protocol) && p.Port.String() == port
	})) && (len(rule.From) == 0 || slices.ContainsFunc(rule.From, func(p networkingv1.NetworkPolicyPeer) bool {
		if p.PodSelector != nil {
			return p.NamespaceSelector == nil && selects(*p.PodSelector, from)
		}
		return p.NamespaceSelector != nil && p.NamespaceSelector.Size() == 0 && from.Name != ""
	}))
}
