package chart_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func balancers(objects []object) (out []*corev1.Service) {
	for _, o := range objects {
		if s, ok := o.(*corev1.Service); ok && s.Spec.Type == corev1.ServiceTypeLoadBalancer {
			out = append(out, s)
		}
	}
	return out
}

func gatewayEnv(t *testing.T, objects []object, name string) string {
	t.Helper()
	env := find[*appsv1.StatefulSet](t, objects, "causeway-gateway").Spec.Template.Spec.Containers[0].Env
	if i := slices.IndexFunc(env, func(e corev1.EnvVar) bool { return e.Name == name }); i >= 0 {
		return env[i].Value
	}
	return ""
}

func TestTheCloudsValuesFilesRender(t *testing.T) {
	want := map[string]struct {
		balancers  int
		key, value string
	}{
		"eks.yaml":        {2, "service.beta.kubernetes.io/aws-load-balancer-scheme", "internet-facing"},
		"gke.yaml":        {2, "cloud.google.com/l4-rbs", "enabled"},
		"aks.yaml":        {2, "service.beta.kubernetes.io/azure-load-balancer-health-probe-interval", "5"},
		"bare-metal.yaml": {balancers: 1},
		"k3s.yaml":        {balancers: 1},
	}
	files, err := filepath.Glob(dir + "/../clouds/*.yaml")
	if err != nil || len(files) != len(want) {
		t.Fatal(files, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file) //nolint:gosec // the repository's own
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), "not run") {
			t.Errorf("%s does not say that it was not run there", file)
		}
		got, want := balancers(rendered(t, string(text))), want[filepath.Base(file)]
		if len(got) != want.balancers || got[0].Annotations[want.key] != want.value {
			t.Errorf("%s gives %v", file, got)
		}
	}
}

// Without publishNotReadyAddresses the pod and its load balancer would wait for each other.
func TestGatewaysWaitForPeersAndAreReachedMeanwhile(t *testing.T) {
	for text, want := range map[string]string{
		``: "180s", `gateway: {expose: {type: NodePort}}`: "180s", `gateway: {peerWaitSeconds: 0}`: "0s", `gateway: {expose: {type: None}}`: "0s",
		`gateway: {peerWaitSeconds: null, expose: {replicaAnnotations: null, shared: null, proxyProtocolFrom: null}}`: "180s", // --reuse-values
	} {
		objects := rendered(t, text)
		if got := gatewayEnv(t, objects, "CAUSEWAY_PEER_WAIT"); got != want {
			t.Errorf("%s: waits for %q, want %s", text, got, want)
		}
		for _, o := range objects {
			if s, ok := o.(*corev1.Service); ok && s.Labels[api.LabelGatewayInstance] != "" && !s.Spec.PublishNotReadyAddresses {
				t.Errorf("%s: %s has only ready pods", text, s.Name)
			}
		}
	}
}

func TestEachReplicaHasAnnotationsOfItsOwn(t *testing.T) {
	got := balancers(rendered(t, `gateway: {expose: {annotations: {all: "1", ip: none}, replicaAnnotations: [{ip: first}, {}]}}`))
	for i, ip := range []string{"first", "none"} {
		if !maps.Equal(got[i].Annotations, map[string]string{"all": "1", "ip": ip}) {
			t.Errorf("%s: %v", got[i].Name, got[i].Annotations)
		}
	}
}

func TestOneLoadBalancerHasAPortForEachReplica(t *testing.T) {
	objects := rendered(t, `gateway: {expose: {shared: true, port: 443, addresses: [lb, lb], proxyProtocolFrom: [10.0.0.0/8, "fd00::/8"]}}`)
	got := balancers(objects)
	if len(got) != 1 || got[0].Labels[api.LabelGatewayPorts] == "" || got[0].Spec.Selector != nil {
		t.Fatal(got)
	}
	if p := got[0].Spec.Ports[1]; p.Name != "causeway-gateway-1" || p.Port != 444 || p.TargetPort.IntVal != 15443 {
		t.Error(p)
	}
	if a := find[*api.MeshFederation](t, objects, "demo").Spec.Gateway.Addresses; a[0].Address != "lb:443" || a[1].Address != "lb:444" {
		t.Error(a)
	}
	if from := gatewayEnv(t, objects, "CAUSEWAY_PROXY_PROTOCOL_FROM"); from != "10.0.0.0/8,fd00::/8" {
		t.Error(from)
	}
}

// Some plugins read a range as its first port, and a protocol without a port as no port.
func TestClientsReachEveryEgressPortWithoutEndPort(t *testing.T) {
	for _, text := range []string{``, `networkPolicy: {adminFrom: [{podSelector: {}}], portRanges: false}`} {
		rules := find[*networkingv1.NetworkPolicy](t, rendered(t, text), "causeway-gateway").Spec.Ingress
		open := slices.DeleteFunc(rules, func(r networkingv1.NetworkPolicyIngressRule) bool { return len(r.Ports) > 0 })
		if len(open) != 1 || len(open[0].From) != 1 || open[0].From[0].NamespaceSelector == nil {
			t.Errorf("%s: the rules for all ports are %v", text, open)
		}
	}
}

func TestIssuersGetACommonNameAndGatewaysTheRoot(t *testing.T) {
	objects := rendered(t, `identity: {commonName: causeway.example.org}`)
	if got := find[*api.MeshFederation](t, objects, "demo").Spec.Identity.CommonName; got != "causeway.example.org" {
		t.Error(got)
	}
	volumes := find[*appsv1.StatefulSet](t, objects, "causeway-gateway").Spec.Template.Spec.Volumes
	if !slices.ContainsFunc(volumes, func(v corev1.Volume) bool {
		return v.ConfigMap != nil && v.ConfigMap.Name == api.ConfigMapTrust && *v.ConfigMap.Optional
	}) {
		t.Error(volumes)
	}
}

func TestOperatorsGetTheTenantLabels(t *testing.T) {
	objects := rendered(t, `tenantLabels: {fixed: {team: platform, example.org/tier: "1"}, fromNamespace: [team, owner]}`)
	env := find[*appsv1.Deployment](t, objects, "causeway-operator").Spec.Template.Spec.Containers[0].Env
	for name, value := range map[string]string{"CAUSEWAY_TENANT_LABELS": "example.org/tier=1,team=platform", "CAUSEWAY_TENANT_LABELS_FROM_NAMESPACE": "team,owner"} {
		if !slices.Contains(env, corev1.EnvVar{Name: name, Value: value}) {
			t.Errorf("no %s=%s in %v", name, value, env)
		}
	}
}
