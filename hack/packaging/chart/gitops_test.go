package chart_test

import (
	"fmt"
	"strings"
	"testing"

	policyv1 "k8s.io/api/policy/v1"

	"github.com/causeway-mesh/causeway/hack/packaging/chart"
)

func TestTheUsualValuesOfAGitOpsRepository(t *testing.T) {
	digest := "sha256:" + strings.Repeat("a", 64)
	const labelled = "{podLabels: {team: mesh}}"
	objects, _ := withStore(t, "{store: {enabled: true}, policyStore: {endpoints: []}}", fmt.Sprintf(`{enabled: true, image: {digests: {operator: %[1]q, gateway: %[1]q}}, operator: %[2]s, gateway: %[2]s, dns: %[2]s, store: %[2]s,
		hooks: {podLabels: {team: mesh}, podAnnotations: {inject: "no"}, annotations: {wave: "1"}}}`, digest, labelled))
	pods := templates(objects)
	for name, pod := range pods {
		if pod.Labels["team"] != "mesh" || !strings.HasSuffix(pod.Spec.Containers[0].Image, ":dev@"+digest) && !strings.Contains(name, "dns") {
			t.Errorf("%s has the labels %v and the image %s", name, pod.Labels, pod.Spec.Containers[0].Image)
		}
		if hook := pod.Labels["app.kubernetes.io/component"] == "hook"; hook != (pod.Annotations["inject"] == "no") {
			t.Errorf("%s has the annotations %v", name, pod.Annotations)
		}
	}
	for _, o := range objects {
		if notes := o.GetAnnotations(); (notes["helm.sh/hook"] != "") != (notes["wave"] == "1") {
			t.Errorf("%s has the annotations %v", o.GetName(), notes)
		}
	}
	if len(pods) != 7 {
		t.Errorf("%d kinds of pods, want four workloads and three hooks", len(pods))
	}
	for text, want := range map[string]string{
		"enabled: false": "condition: causeway.enabled", "gateway: {podLabels: {app.kubernetes.io/name: x}}": "gateway.podLabels",
		"hooks: {annotations: {helm.sh/hook: x}}": "helm.sh/hook", "image: {digests: {gateway: latest}}": "sha256",
		"federation: {members: [{name: a, region: a, secretHash: HASH_OF_a}]}": "secretHash",
	} {
		if _, err := chart.Render(load(t), values(t, required, text), cluster); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestGatewaysAreEvictedOneAtATime(t *testing.T) {
	for text, want := range map[string]string{
		"{replicas: 2}": "1 <nil>", "{replicas: 8}": "7 <nil>", "{replicas: 8, podDisruptionBudget: {maxUnavailable: 3}}": "5 <nil>",
		"{replicas: 1, autoscaling: {enabled: true}}": "<nil> 1", "{replicas: 8, podDisruptionBudget: {maxUnavailable: 25%}}": "<nil> 25%",
		"{replicas: 1}": "1 <nil>", "{replicas: 8, podDisruptionBudget: {minAvailable: 6}}": "6 <nil>",
	} {
		spec := find[*policyv1.PodDisruptionBudget](t, rendered(t, "gateway: "+text), "causeway-gateway").Spec
		if got := fmt.Sprint(spec.MinAvailable, spec.MaxUnavailable); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}
