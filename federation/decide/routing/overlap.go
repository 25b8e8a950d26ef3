package routing

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Overlaps finds what a policy has to be compared with, at a cost that follows what it selects. It is immutable.
type Overlaps struct {
	book    *rulebook
	exports map[federation.ServiceName][]federation.Export
	// services are by the labels of their first exports. A label with only a namespace has all of that namespace.
	services map[label][]federation.ServiceName
}

// NewOverlaps indexes policies, which are sorted by Order, and the exports of all services.
func NewOverlaps(policies []*federation.Policy, exports map[federation.ServiceName][]federation.Export) *Overlaps {
	o := &Overlaps{book: (*rulebook)(nil).of(policies), exports: exports, services: map[label][]federation.ServiceName{}}
	for service, all := range exports {
		o.services[label{namespace: service.Namespace}] = append(o.services[label{namespace: service.Namespace}], service)
		for _, first := range all[:min(1, len(all))] {
			for key, value := range first.Labels {
				l := label{service.Namespace, key, value}
				o.services[l] = append(o.services[l], service)
			}
		}
	}
	return o
}

// Of returns the services that p may decide, with their exports, and the policies that may speak of one of them, by Order.
// The caller must change neither.
func (o *Overlaps) Of(p *federation.Policy) ([]*federation.Policy, map[federation.ServiceName][]federation.Export) {
	services := p.Targets
	switch {
	case byLabels(p):
		services = o.services[rarest(p, func(l label) int { return len(o.services[l]) })]
	case p.Scope == federation.ScopeFederation:
		return o.book.policies, o.exports
	case p.Scope != federation.ScopeName:
		services = o.services[label{namespace: p.ID.Namespace}]
	}
	var places []int
	exports := make(map[federation.ServiceName][]federation.Export, len(services))
	for _, service := range services {
		exports[service] = o.exports[service]
		places = append(places, o.book.index.speaking(service, exports[service])...)
	}
	slices.Sort(places)
	var policies []*federation.Policy
	for _, i := range slices.Compact(places) {
		policies = append(policies, o.book.policies[i])
	}
	return policies, exports
}
