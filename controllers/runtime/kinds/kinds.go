// Package kinds lets the operator work while one of its CRDs is missing.
//
// It owns the list of the custom kinds that the controllers use, the question which of them the API server lacks, and how
// a cache starts without one. It leaves to each controller what outlives the objects of a deleted CRD. The kinds of
// cert-manager, Gateway API and load balancers are not cached, and their readers report them.
//
// Any goroutine may call it.
//
// Invariants:
//  1. A cache that starts without a CRD has no objects of its kind, and gets them once the CRD is installed.
//  2. A missing CRD never empties a cache that has objects. Only their deletion does.
//  3. No cache of MeshFederations starts without their CRD: an operator without one leaves its federation.
package kinds

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// MeshFederations names the one CRD that the operator cannot work without.
const MeshFederations = "meshfederations." + api.GroupName

// all returns the kinds of config/crd.
func all() []*meta.RESTMapping {
	var out []*meta.RESTMapping
	add := func(version schema.GroupVersion, scope meta.RESTScope, names ...string) {
		for _, name := range names {
			resource, _ := meta.UnsafeGuessKindToResource(version.WithKind(name)) // right for these names
			out = append(out, &meta.RESTMapping{Resource: resource, GroupVersionKind: version.WithKind(name), Scope: scope})
		}
	}
	add(api.GroupVersion, meta.RESTScopeRoot, "MeshFederation", "Drain", "FailoverDrill")
	add(api.GroupVersion, meta.RESTScopeNamespace, "AccessPolicy", "RoutingPolicy", "EffectivePolicy")
	add(mcs.SchemeGroupVersion, meta.RESTScopeNamespace, "ServiceExport", "ServiceImport")
	return out
}

// Mapper returns a mapper that knows the operator's kinds without their CRDs, and asks discovered for all others.
// A request for a missing kind then fails with NotFound.
func Mapper(discovered meta.RESTMapper) meta.RESTMapper { return mapper{discovered, all()} }

type mapper struct {
	meta.RESTMapper
	known []*meta.RESTMapping
}

func (m mapper) find(kind schema.GroupKind, versions []string) *meta.RESTMapping {
	for _, k := range m.known {
		if k.GroupVersionKind.GroupKind() == kind && (len(versions) == 0 || slices.Contains(versions, k.GroupVersionKind.Version)) {
			return k
		}
	}
	return nil
}

func (m mapper) RESTMapping(kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	if k := m.find(kind, versions); k != nil {
		return k, nil
	}
	return m.RESTMapper.RESTMapping(kind, versions...)
}

func (m mapper) RESTMappings(kind schema.GroupKind, versions ...string) ([]*meta.RESTMapping, error) {
	if k := m.find(kind, versions); k != nil {
		return []*meta.RESTMapping{k}, nil
	}
	return m.RESTMapper.RESTMappings(kind, versions...)
}
