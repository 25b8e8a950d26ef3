package chart_test

import (
	"slices"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
)

const everyWorkload = `{store: {enabled: true, join: true}, policyStore: {endpoints: []}, join: {tokenSecretName: token}, gateway: {autoscaling: {enabled: true}}}`

func allowsAllEgress(p *networkingv1.NetworkPolicy) bool {
	return slices.Contains(p.Spec.PolicyTypes, networkingv1.PolicyTypeEgress) &&
		slices.ContainsFunc(p.Spec.Egress, func(r networkingv1.NetworkPolicyEgressRule) bool { return len(r.To)+len(r.Ports) == 0 })
}

func TestEveryPodMayConnectUnderDefaultDeny(t *testing.T) {
	objects := rendered(t, everyWorkload)
	for name, pod := range templates(objects) {
		const key = "app.kubernetes.io/name"
		p := find[*networkingv1.NetworkPolicy](t, objects, name)
		if !allowsAllEgress(p) || p.Spec.PodSelector.MatchLabels[key] != pod.Labels[key] {
			t.Errorf("%s: %+v", name, p.Spec)
		}
	}
	for _, name := range []string{"causeway-crds", "causeway-cleanup", "causeway-keep-replicas"} {
		const key = "helm.sh/hook"
		if find[*networkingv1.NetworkPolicy](t, objects, name).Annotations[key] != find[*batchv1.Job](t, objects, name).Annotations[key] {
			t.Errorf("the hook %s runs without its policy", name)
		}
	}
	for _, o := range rendered(t, everyWorkload, `networkPolicy: {egress: false}`) {
		if p, is := o.(*networkingv1.NetworkPolicy); is && slices.Contains(p.Spec.PolicyTypes, networkingv1.PolicyTypeEgress) {
			t.Errorf("%s still judges egress", p.Name)
		}
	}
}

func TestPodsRankAboveWorkloads(t *testing.T) {
	// The API server refuses an upgrade that changes a class's value or policy.
	critical := find[*schedulingv1.PriorityClass](t, rendered(t), "causeway-critical")
	if critical.Value != 1e9 || critical.GlobalDefault || *critical.PreemptionPolicy != corev1.PreemptLowerPriority {
		t.Errorf("%+v", critical)
	}
	if critical.Annotations["helm.sh/resource-policy"] != "keep" {
		t.Error("a rollback would delete the class while pods have it")
	}
	for text, class := range map[string]string{``: "causeway-critical", `priorityClassName: mine`: "mine"} {
		for name, pod := range templates(rendered(t, everyWorkload, text)) {
			want := class
			if pod.Labels["app.kubernetes.io/component"] == "hook" {
				want = "" // it may run before the class exists
			}
			if got := pod.Spec.PriorityClassName; got != want {
				t.Errorf("%s has the class %q, want %q", name, got, want)
			}
		}
	}
}
