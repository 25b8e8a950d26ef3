package chart_test

import (
	"maps"
	"path"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/causeway-mesh/causeway/hack/packaging/chart"
)

var openShift = chart.Options{APIs: []string{"cert-manager.io/v1", "security.openshift.io/v1"}}

// allPods are the six kinds of pod that the chart can make.
func allPods(t *testing.T, c *chart.Chart, o chart.Options, set string) map[string]corev1.PodTemplateSpec {
	t.Helper()
	files, err := chart.Render(c, values(t, required, `{store: {enabled: true}, policyStore: {endpoints: []}}`, set), o)
	if err != nil {
		t.Fatal(err)
	}
	var objects []object
	for name, text := range files {
		if path.Ext(name) == ".yaml" && name != "store/certificates.yaml" { // cert-manager's kinds are not decoded
			objects = append(objects, decode(t, name, text)...)
		}
	}
	pods := templates(objects)
	if len(pods) != 7 {
		t.Fatalf("the pods are %v, want operator, gateway, DNS, store and three hooks", slices.Sorted(maps.Keys(pods)))
	}
	return pods
}

func TestPodsNameNoUserWhereTheClusterAssignsOne(t *testing.T) {
	reused := *load(t) // as `helm upgrade --reuse-values` from a chart without the key has it
	reused.Values = maps.Clone(reused.Values)
	delete(reused.Values, "podUser")
	for name, c := range map[string]struct {
		chart   *chart.Chart
		cluster chart.Options
		set     string
		fixed   bool
	}{
		"Kubernetes":         {load(t), cluster, ``, true},
		"OpenShift":          {load(t), openShift, ``, false},
		"forced assigned":    {load(t), cluster, `podUser: Assigned`, false},
		"forced fixed":       {load(t), openShift, `podUser: Fixed`, true},
		"reused, Kubernetes": {&reused, cluster, ``, true},
		"reused, OpenShift":  {&reused, openShift, ``, false},
	} {
		for pod, template := range allPods(t, c.chart, c.cluster, c.set) {
			s, hook := template.Spec.SecurityContext, template.Labels["app.kubernetes.io/component"] == "hook"
			if (s.RunAsUser != nil) != c.fixed || (s.RunAsGroup != nil) != c.fixed || (s.FSGroup != nil) != (c.fixed && !hook) || !*s.RunAsNonRoot {
				t.Errorf("%s: %s has %v", name, pod, s)
			}
		}
	}
}

func TestPodsAskForNothingThatRestrictedV2Denies(t *testing.T) {
	for pod, template := range allPods(t, load(t), openShift, ``) {
		spec := template.Spec
		if s := spec.SecurityContext; s.SeccompProfile.Type != corev1.SeccompProfileTypeRuntimeDefault || s.SELinuxOptions != nil || spec.HostNetwork || spec.HostPID || spec.HostIPC {
			t.Errorf("%s: %v", pod, spec)
		}
		for _, v := range spec.Volumes {
			if v.ConfigMap == nil && v.Secret == nil && v.EmptyDir == nil && v.Projected == nil && v.DownwardAPI == nil && v.PersistentVolumeClaim == nil {
				t.Errorf("%s has the volume %v", pod, v)
			}
		}
		for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
			s := c.SecurityContext
			if s.RunAsUser != nil || s.RunAsGroup != nil || s.Privileged != nil || *s.AllowPrivilegeEscalation ||
				slices.ContainsFunc(s.Capabilities.Add, func(c corev1.Capability) bool { return c != "NET_BIND_SERVICE" }) ||
				slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.HostPort != 0 }) {
				t.Errorf("%s: %v", pod, c)
			}
		}
	}
}
