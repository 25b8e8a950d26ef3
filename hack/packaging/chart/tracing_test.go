package chart_test

import (
	"maps"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

// tracingEnv is the gateway's variables of traces and the access log; one from a Secret is "secret/key".
func tracingEnv(t *testing.T, values string) map[string]string {
	t.Helper()
	env := map[string]string{}
	for _, e := range find[*appsv1.StatefulSet](t, rendered(t, values), "causeway-gateway").Spec.Template.Spec.Containers[0].Env {
		if !strings.Contains(e.Name, "OTEL_") && !strings.Contains(e.Name, "_TRACES_") && !strings.Contains(e.Name, "_ACCESS_LOG") {
			continue
		}
		if env[e.Name] = e.Value; e.ValueFrom != nil {
			env[e.Name] = e.ValueFrom.SecretKeyRef.Name + "/" + e.ValueFrom.SecretKeyRef.Key
		}
	}
	return env
}

func TestTracingValuesBecomeTheStandardVariables(t *testing.T) {
	for values, want := range map[string]map[string]string{
		``:                                 {},
		`{tracing: null, accessLog: null}`: {},
		`accessLog: {enabled: true, sampleRatio: "0.5"}`: {"CAUSEWAY_ACCESS_LOG": "true", "CAUSEWAY_ACCESS_LOG_RATIO": "0.5"}, // as --set passes it
		`tracing: {endpoint: "http://c:4318"}`: {
			"OTEL_EXPORTER_OTLP_ENDPOINT": "http://c:4318", "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
			"OTEL_TRACES_SAMPLER": "parentbased_traceidratio", "OTEL_TRACES_SAMPLER_ARG": "0.01", "CAUSEWAY_TRACES_PER_SECOND": "100",
		},
		`tracing: {endpoint: "https://c:4317", protocol: grpc, sampleRatio: 0, maxPerSecond: 1000000, headersSecretName: otlp, caSecretName: ca,
		   env: {OTEL_TRACES_SAMPLER: traceidratio, OTEL_BSP_EXPORT_TIMEOUT: 1000000}}`: {
			"OTEL_EXPORTER_OTLP_ENDPOINT": "https://c:4317", "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc", "OTEL_BSP_EXPORT_TIMEOUT": "1000000",
			"OTEL_TRACES_SAMPLER": "traceidratio", "OTEL_TRACES_SAMPLER_ARG": "0", "CAUSEWAY_TRACES_PER_SECOND": "1000000",
			"OTEL_EXPORTER_OTLP_HEADERS": "otlp/headers", "OTEL_EXPORTER_OTLP_CERTIFICATE": "/var/run/causeway/tracing/ca.crt",
		},
	} {
		if got := tracingEnv(t, strings.ReplaceAll(values, "\t", " ")); !maps.Equal(got, want) {
			t.Errorf("%s:\ngot  %v\nwant %v", values, got, want)
		}
	}
}

func TestTheCollectorsCAIsMountedAndReachable(t *testing.T) {
	objects := rendered(t, `tracing: {endpoint: "https://c", caSecretName: ca}`)
	pod := find[*appsv1.StatefulSet](t, objects, "causeway-gateway").Spec.Template.Spec
	mounted := map[string]string{}
	for _, v := range pod.Volumes {
		for _, m := range pod.Containers[0].VolumeMounts {
			if m.Name == v.Name && v.Secret != nil {
				mounted[m.MountPath] = v.Secret.SecretName
			}
		}
	}
	if mounted["/var/run/causeway/tracing"] != "ca" {
		t.Errorf("the mounted Secrets are %v", mounted)
	}
	if !allowsAllEgress(find[*networkingv1.NetworkPolicy](t, objects, "causeway-gateway")) {
		t.Error("the NetworkPolicy restricts egress, so it needs a rule for the collector")
	}
}
