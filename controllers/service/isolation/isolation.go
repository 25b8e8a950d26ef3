// Package isolation finds out whether NetworkPolicies restrict who may reach the pods of a Service. Every call through an
// import comes from a gateway, so those policies cannot tell its callers apart, and an AccessPolicy has to.
//
// It only reads, and any goroutine may call it.
package isolation

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// +kubebuilder:rbac:groups=networking.k8s.io,resources=networkpolicies,verbs=list;watch

// Finding is the isolation of one Service's pods.
type Finding struct {
	// Policies name the NetworkPolicies that isolate the pods, sorted.
	Policies []string
	// Uncertain says that the namespace has ingress policies, and the Service no pod to compare them with.
	Uncertain bool
}

// Find compares the ingress policies of a Service's namespace with one of its pods, or else with its selector.
// Policies that admit everybody on all of the Service's ports isolate nothing.
// pods is asked only if there are such policies, and for that one pod.
func Find(ctx context.Context, policies, pods client.Reader, service *corev1.Service, endpoints []discoveryv1.EndpointSlice) (Finding, error) {
	var list networkingv1.NetworkPolicyList
	if err := policies.List(ctx, &list, client.InNamespace(service.Namespace)); err != nil {
		return Finding{}, fmt.Errorf("listing NetworkPolicies: %w", err)
	}
	ingress := slices.DeleteFunc(list.Items, func(p networkingv1.NetworkPolicy) bool {
		return !slices.Contains(p.Spec.PolicyTypes, networkingv1.PolicyTypeIngress)
	})
	if len(ingress) == 0 {
		return Finding{}, nil
	}
	pod, err := onePod(ctx, pods, endpoints)
	if err != nil {
		return Finding{}, err
	}
	found, podLabels := Finding{Uncertain: pod == nil}, service.Spec.Selector
	if pod != nil {
		podLabels = pod.Labels
	} else if len(podLabels) == 0 {
		return found, nil
	}
	var rules []networkingv1.NetworkPolicyIngressRule
	for i := range ingress {
		p := &ingress[i]
		if selector, err := metav1.LabelSelectorAsSelector(&p.Spec.PodSelector); err == nil && !selector.Matches(labels.Set(podLabels)) {
			continue
		}
		found.Policies, rules = append(found.Policies, p.Name), append(rules, p.Spec.Ingress...)
	}
	switch admitEverybody(rules, service, pod) {
	case yes:
		return Finding{}, nil
	case unknown:
		return Finding{Uncertain: true}, nil
	case no:
	}
	slices.Sort(found.Policies)
	return found, nil
}

// onePod reads the first pod by name that is not terminating, or else the first that is, so that the result does not
// depend on the order of the endpoints. It is nil if there is none.
func onePod(ctx context.Context, pods client.Reader, endpoints []discoveryv1.EndpointSlice) (*corev1.Pod, error) {
	var first client.ObjectKey
	var firstLeaves bool
	for i := range endpoints {
		for _, e := range endpoints[i].Endpoints {
			ref, leaves := e.TargetRef, ptr.Deref(e.Conditions.Terminating, false)
			if ref != nil && ref.Kind == "Pod" && (first.Name == "" || firstLeaves && !leaves || firstLeaves == leaves && ref.Name < first.Name) {
				first, firstLeaves = client.ObjectKey{Namespace: endpoints[i].Namespace, Name: ref.Name}, leaves
			}
		}
	}
	if first.Name == "" {
		return nil, nil
	}
	var list corev1.PodList
	if err := pods.List(ctx, &list, client.InNamespace(first.Namespace), client.MatchingFields{"metadata.name": first.Name}); err != nil {
		return nil, fmt.Errorf("reading the pod %s: %w", first, err)
	}
	if len(list.Items) == 0 {
		return nil, nil
	}
	return &list.Items[0], nil
}
