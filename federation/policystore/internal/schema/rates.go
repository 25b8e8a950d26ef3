package schema

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// maxRate bounds the calls a second that a cluster can claim.
const maxRate = 1e9

type ratesValue struct {
	Complete bool        `json:"complete"`
	Ports    []rateValue `json:"ports,omitempty"`
}

type rateValue struct {
	Service   string              `json:"service"`
	Port      uint16              `json:"port"`
	Protocol  federation.Protocol `json:"protocol,omitempty"`
	PerSecond float64             `json:"rate"`
}

func ratesToValue(r federation.CallRates) *ratesValue {
	v := &ratesValue{Complete: r.Complete}
	for _, p := range slices.SortedFunc(maps.Keys(r.Ports), federation.ServicePort.Compare) {
		v.Ports = append(v.Ports, rateValue{p.Service.String(), p.Port, p.Protocol, r.Ports[p]})
	}
	return v
}

// read returns unknown rates for a value that is absent or beyond its limit.
func (v *ratesValue) read() (r federation.CallRates) {
	if v == nil || len(v.Ports) > federation.MaxCallRates {
		return r
	}
	if r.Complete = v.Complete; len(v.Ports) > 0 {
		r.Ports = make(map[federation.ServicePort]float64, len(v.Ports))
	}
	for _, p := range v.Ports {
		if name, err := federation.ParseServiceName(p.Service); err == nil {
			r.Ports[federation.ServicePort{Service: name, Port: p.Port, Protocol: p.Protocol}] = min(max(p.PerSecond, 0), maxRate)
		}
	}
	return r
}
