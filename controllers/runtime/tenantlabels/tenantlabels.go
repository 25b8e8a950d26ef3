// Package tenantlabels puts the labels that a cluster's administrator has chosen on the objects that the operator creates
// in tenants' namespaces, so that those pass admission rules which require a label.
//
// It owns those labels and the annotation that lists them. Any goroutine may call it.
//
// Invariants:
//  1. Labels come only from this cluster: from the operator's environment, and from the object's namespace.
//  2. It removes only labels that it has added.
package tenantlabels

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

const (
	// FixedVariable has labels as key=value, with commas between.
	FixedVariable = "CAUSEWAY_TENANT_LABELS"
	// CopiedVariable has keys of namespaces' labels, with commas between.
	CopiedVariable = "CAUSEWAY_TENANT_LABELS_FROM_NAMESPACE"
	// maxKeys bounds each of the two.
	maxKeys = 32
	// annotationKeys lists the keys that Apply has set, with commas.
	annotationKeys = api.GroupName + "/tenant-labels"
)

// reserved are the keys, and the prefixes of keys, by which Causeway and kube-proxy find these objects. The chart's schema has them too.
var reserved = []string{
	api.LabelManagedBy, api.GroupName + "/", "multicluster.kubernetes.io/", "kubernetes.io/service-name", "endpointslice.kubernetes.io/", "service.kubernetes.io/",
}

// Setting says which labels the objects get. nil is none.
type Setting struct {
	fixed map[string]string
	// copied are keys of the namespace's labels, which win over fixed.
	copied []string
}

// FromEnv reads FixedVariable and CopiedVariable.
func FromEnv(getenv func(string) string) (*Setting, error) {
	fixed, err := labels.ConvertSelectorToLabelsMap(getenv(FixedVariable))
	if err != nil {
		return nil, fmt.Errorf("%s: want key=value, with commas between: %w", FixedVariable, err)
	}
	s := &Setting{fixed: fixed, copied: strings.FieldsFunc(getenv(CopiedVariable), func(r rune) bool { return r == ',' })}
	if len(s.fixed) > maxKeys || len(s.copied) > maxKeys {
		return nil, fmt.Errorf("%s and %s may name %d labels each", FixedVariable, CopiedVariable, maxKeys)
	}
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(fixed)), s.copied) {
		if faults := validation.IsQualifiedName(key); len(faults) > 0 {
			return nil, fmt.Errorf("the tenant label %.80q: %s", key, faults[0])
		}
		if isReserved(key) {
			return nil, fmt.Errorf("the tenant label %s has a meaning for Causeway or Kubernetes: use another", key)
		}
	}
	return s, nil
}

func isReserved(key string) bool {
	return slices.ContainsFunc(reserved, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// Apply gives o the labels, and takes those of an earlier setting away. namespace has the labels of o's namespace.
func (s *Setting) Apply(o metav1.Object, namespace map[string]string) {
	want, earlier := s.In(namespace), On(o)
	if len(want)+len(earlier) == 0 {
		return
	}
	all, annotations := labels.Merge(o.GetLabels(), nil), labels.Merge(o.GetAnnotations(), nil)
	for key := range earlier {
		delete(all, key)
	}
	maps.Copy(all, want)
	if delete(annotations, annotationKeys); len(want) > 0 {
		annotations[annotationKeys] = strings.Join(slices.Sorted(maps.Keys(want)), ",")
	}
	o.SetLabels(all)
	o.SetAnnotations(annotations)
}

// Copies says whether the labels depend on those of the namespace.
func (s *Setting) Copies() bool { return s != nil && len(s.copied) > 0 }

// In returns the labels for the objects of a namespace that has these.
func (s *Setting) In(namespace map[string]string) map[string]string {
	if s == nil {
		return nil
	}
	out := labels.Merge(s.fixed, nil)
	for _, key := range s.copied {
		if value, has := namespace[key]; has {
			out[key] = value
		}
	}
	return out
}

// On returns the labels that Apply has put on o.
func On(o metav1.Object) (out map[string]string) {
	for key := range strings.SplitSeq(o.GetAnnotations()[annotationKeys], ",") {
		if value, has := o.GetLabels()[key]; has && !isReserved(key) {
			out = labels.Merge(out, labels.Set{key: value})
		}
	}
	return out
}
