package chart_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/causeway-mesh/causeway/hack/packaging/chart"
)

// `helm upgrade --reuse-values` puts the old release's values in place of values.yaml.
func TestValuesOfAReleaseWithoutDNSRenderAsTheDefaults(t *testing.T) {
	old := *load(t)
	old.Values = maps.Clone(old.Values)
	delete(old.Values, "dns")
	delete(old.Values, "podNetwork")
	delete(old.Values, "access")
	for parent, key := range map[string]string{"hooks": "upgradeMCS", "networkPolicy": "dnsFrom"} {
		below := maps.Clone(old.Values[parent].(map[string]any))
		delete(below, key)
		old.Values[parent] = below
	}
	for _, set := range []string{``, `dns: {replicas: 3, ttlSeconds: 0}`, `dns: {enabled: false}`, `podMonitor: {enabled: true}`} {
		want, err := chart.Render(load(t), values(t, required, set), cluster)
		if err != nil {
			t.Fatal(err)
		}
		got, err := chart.Render(&old, values(t, required, set), cluster)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%q: %v %s", set, err, diff)
		}
	}
}

func TestDNSServesPort53AndTakesItsValues(t *testing.T) {
	objects := rendered(t, `dns: {ttlSeconds: 0, clusterIP: 10.96.0.53, image: "mirror.example.org/coredns:v2"}`)
	service := find[*corev1.Service](t, objects, "causeway-dns")
	container := find[*appsv1.Deployment](t, objects, "causeway-dns").Spec.Template.Spec.Containers[0]
	corefile := find[*corev1.ConfigMap](t, objects, "causeway-dns").Data["Corefile"]
	for _, protocol := range []corev1.Protocol{corev1.ProtocolUDP, corev1.ProtocolTCP} {
		if !slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool {
			return p.Port == 53 && p.Protocol == protocol && slices.Contains(container.Ports, corev1.ContainerPort{Name: p.TargetPort.StrVal, ContainerPort: 1053, Protocol: protocol})
		}) {
			t.Errorf("53/%s does not lead to the server: %+v", protocol, service.Spec.Ports)
		}
	}
	if !strings.HasPrefix(corefile, "clusterset.local:1053 {") || !strings.Contains(corefile, "ttl 0\n") || strings.Contains(corefile, "cache") {
		t.Errorf("Corefile:\n%s", corefile)
	}
	if service.Spec.ClusterIP != "10.96.0.53" || container.Image != "mirror.example.org/coredns:v2" {
		t.Errorf("address %q, image %q", service.Spec.ClusterIP, container.Image)
	}
	if added := container.SecurityContext.Capabilities.Add; !slices.Equal(added, []corev1.Capability{"NET_BIND_SERVICE"}) {
		t.Errorf("the official image cannot start with the capabilities %v", added)
	}
}

func TestADNSServerOutlastsALateKubeProxy(t *testing.T) {
	const late = 15 * time.Second // docs/reference/resilience.md
	objects := rendered(t, ``)
	pod := find[*appsv1.Deployment](t, objects, "causeway-dns").Spec.Template.Spec
	if corefile := find[*corev1.ConfigMap](t, objects, "causeway-dns").Data["Corefile"]; strings.Contains(corefile, "lameduck") {
		t.Errorf("the server would answer after it has stopped watching:\n%s", corefile)
	}
	stays := time.Duration(pod.Containers[0].Lifecycle.PreStop.Sleep.Seconds) * time.Second
	if grace := time.Duration(*pod.TerminationGracePeriodSeconds) * time.Second; stays <= late || stays >= grace {
		t.Errorf("it exits after %s, and is killed after %s", stays, grace)
	}
}

func TestWithoutDNSNothingOfItIsRendered(t *testing.T) {
	for _, o := range rendered(t, `{dns: {enabled: false}, podMonitor: {enabled: true}}`) {
		if strings.HasSuffix(o.GetName(), "-dns") || o.GetNamespace() == "kube-system" {
			t.Errorf("%T %s/%s", o, o.GetNamespace(), o.GetName())
		}
	}
}

func TestTheCleanupHookMayTouchOnlyTheDNSConfigMapsOfKubeSystem(t *testing.T) {
	objects := rendered(t)
	job, role := find[*batchv1.Job](t, objects, "causeway-cleanup"), find[*rbacv1.Role](t, objects, "causeway-cleanup-dns")
	want := []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"configmaps"}, ResourceNames: []string{"coredns", "coredns-custom", "kube-dns"}, Verbs: []string{"get", "update"}},
		{APIGroups: []string{""}, Resources: []string{"configmaps"}, ResourceNames: []string{"coredns-custom"}, Verbs: []string{"delete"}},
	}
	if diff := cmp.Diff(want, role.Rules); diff != "" {
		t.Error(diff)
	}
	for _, o := range []object{role, find[*rbacv1.RoleBinding](t, objects, role.Name)} {
		if o.GetAnnotations()["helm.sh/hook"] != "pre-delete" || weight(t, o) >= weight(t, job) {
			t.Errorf("%T: annotations %v", o, o.GetAnnotations())
		}
	}
}

func TestUpgradeMCSRunsBeforeAnInstallToo(t *testing.T) {
	objects := rendered(t, `hooks: {upgradeMCS: true}`)
	if args := find[*batchv1.Job](t, objects, "causeway-crds").Spec.Template.Spec.Containers[0].Args; !slices.Equal(args, []string{"crds", "--upgrade-mcs"}) {
		t.Errorf("the hook runs %v", args)
	}
	for _, o := range objects {
		if hook := o.GetAnnotations()["helm.sh/hook"]; o.GetName() == "causeway-crds" && hook != "pre-install,pre-upgrade" {
			t.Errorf("%T runs at %q", o, hook)
		}
	}
}

func TestPodNetworkIsRenderedOnlyWhenSet(t *testing.T) {
	for set, want := range map[string]int{``: 0, `podNetwork: Flat`: 1} {
		files, err := chart.Render(load(t), values(t, required, set), cluster)
		if err != nil {
			t.Fatal(err)
		}
		if text := files["federation/meshfederation.yaml"]; strings.Count(text, "podNetwork") != want || !strings.Contains(text, set) {
			t.Errorf("%q renders:\n%s", set, text)
		}
	}
}
