package chart_test

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/hack/packaging/chart"
)

func TestAnAutoscalerOwnsTheNumberOfGateways(t *testing.T) {
	objects := rendered(t, `gateway: {autoscaling: {enabled: true, maxReplicas: 5}, expose: {shared: true}}`)
	if spec := find[*autoscalingv2.HorizontalPodAutoscaler](t, objects, "causeway-gateway").Spec; *spec.MinReplicas != 2 || spec.MaxReplicas != 5 {
		t.Errorf("%+v", spec)
	}
	if replicas := find[*appsv1.StatefulSet](t, objects, "causeway-gateway").Spec.Replicas; replicas != nil {
		t.Errorf("each sync would scale back to %d", *replicas)
	}
	if ports := balancers(objects)[0].Spec.Ports; len(ports) != 5 {
		t.Errorf("the shared load balancer has %d ports", len(ports))
	}
}

func TestOperatorsAndGatewaysGetTheProxyAndItsSecret(t *testing.T) {
	objects := rendered(t, `{proxy: {url: "http://proxy.example.org:3128", credentialsSecretName: login, noProxy: [10.0.0.0/8, .corp]}, gateway: {transit: true, expose: {type: Outbound}}}`)
	if got := gatewayEnv(t, objects, "CAUSEWAY_NO_PROXY"); got != "10.0.0.0/8,.corp" {
		t.Error(got)
	}
	pod := find[*appsv1.Deployment](t, objects, "causeway-operator").Spec.Template.Spec
	if pod.Volumes[0].Secret.SecretName != "login" || pod.Containers[0].VolumeMounts[0].MountPath != gatewayEnv(t, objects, "CAUSEWAY_PROXY_CREDENTIALS") {
		t.Errorf("%+v", pod)
	}
	if spec := find[*api.MeshFederation](t, objects, "demo").Spec.Gateway; !spec.Transit || len(spec.Addresses) != 2 {
		t.Errorf("%+v", spec)
	}
}

func TestProxiesAndAutoscalersThatCannotWorkAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		`proxy: {url: "http://me:hunter2@proxy:3128"}`:                         "proxy.credentialsSecretName",
		`proxy: {url: "https://proxy:3128"}`:                                   "write http://host:port",
		`proxy: {url: "http://proxy:0"}`:                                       "write http://host:port",
		`proxy: {credentialsSecretName: login}`:                                "proxy.url is empty",
		`gateway: {autoscaling: {enabled: true, maxReplicas: 1}}`:              "maxReplicas is below gateway.replicas",
		`gateway: {autoscaling: {enabled: true}, expose: {addresses: [a, b]}}`: "a replica that the autoscaler adds would have none",
	} {
		_, err := chart.Render(load(t), values(t, required, text), cluster)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
