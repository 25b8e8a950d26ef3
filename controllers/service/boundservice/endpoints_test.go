package boundservice

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestEndpointsAreKubernetesOwnOnlyIfTheyShowIt(t *testing.T) {
	label := map[string]string{"endpoints.kubernetes.io/managed-by": "endpoint-controller"}
	for name, c := range map[string]struct {
		meta metav1.ObjectMeta
		want string
	}{
		"from 1.33":                       {meta: metav1.ObjectMeta{Labels: label}},
		"before 1.33":                     {meta: metav1.ObjectMeta{Annotations: map[string]string{corev1.EndpointsLastChangeTriggerTime: "2026-01-01T00:00:00Z"}}},
		"before 1.33, after a pod's end":  {meta: metav1.ObjectMeta{ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kube-controller-manager"}}}},
		"a lock on Kubernetes' Endpoints": {metav1.ObjectMeta{Labels: label, Annotations: map[string]string{"leader": "pg-0"}}, "leader lock"},
		"Patroni's configuration":         {metav1.ObjectMeta{Labels: label, Annotations: map[string]string{"initialize": "1"}}, "the annotation initialize"},
		"with an owner":                   {metav1.ObjectMeta{OwnerReferences: []metav1.OwnerReference{{Kind: "PostgresCluster", Name: "pg"}}}, "the PostgresCluster pg"},
		"without any mark":                {want: "not made by Kubernetes"},
	} {
		if got := Foreign(&metav1.PartialObjectMetadata{ObjectMeta: c.meta}, nil); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// Before 1.33, Kubernetes leaves no mark on the Endpoints of a Service that has neither labels nor pods.
func TestBlankEndpointsAreKubernetesOwnBesideASliceFromASelector(t *testing.T) {
	for name, c := range map[string]struct {
		managers []metav1.ManagedFieldsEntry
		slice    string
		foreign  bool
	}{
		"blank, beside a selector's slice":   {slice: "endpointslice-controller.k8s.io"},
		"blank, beside a mirrored slice":     {slice: "endpointslicemirroring-controller.k8s.io", foreign: true},
		"written, beside a selector's slice": {[]metav1.ManagedFieldsEntry{{Manager: "kubectl"}}, "endpointslice-controller.k8s.io", true},
	} {
		slice := discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{discoveryv1.LabelManagedBy: c.slice}}}
		got := Foreign(&metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{ManagedFields: c.managers}}, []discoveryv1.EndpointSlice{slice})
		if (got != "") != c.foreign {
			t.Errorf("%s: got %q, want foreign: %t", name, got, c.foreign)
		}
	}
}
