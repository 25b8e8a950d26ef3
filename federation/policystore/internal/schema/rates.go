package schema

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// maxRate bounds the calls a second that a cluster can claim.
const maxRate = 1e9

type ratesValue struct {
	Complete  bool        `json:"complete"`
	Ports     []rateValue `json:"ports,omitempty"`
	Pairs     []rateValue `json:"pairs,omitempty"`
	MorePairs bool        `json:"morePairs,omitempty"`
}

type rateValue struct {
	Service   string              `json:"service"`
	Port      uint16              `json:"port"`
	Protocol  federation.Protocol `json:"protocol,omitempty"`
	PerSecond float64             `json:"rate"`
	// Caller is set in pairs.
	Caller string `json:"caller,omitempty"`
}

func ratesToValue(r federation.CallRates) *ratesValue {
	v := &ratesValue{Complete: r.Complete, MorePairs: r.MorePairs}
	for _, p := range slices.SortedFunc(maps.Keys(r.Ports), federation.ServicePort.Compare) {
		v.Ports = append(v.Ports, rateValue{p.Service.String(), p.Port, p.Protocol, r.Ports[p], ""})
	}
	busier := func(a, b federation.CallPair) int { return cmp.Or(cmp.Compare(r.Pairs[b], r.Pairs[a]), a.Compare(b)) }
	for _, p := range slices.SortedFunc(maps.Keys(r.Pairs), busier) {
		v.Pairs = append(v.Pairs, rateValue{p.Port.Service.String(), p.Port.Port, p.Port.Protocol, r.Pairs[p], p.Caller.String()})
	}
	return v
}

// fitPairs drops the least busy pairs until the presence can be encoded. All else in it matters more.
func (v *ratesValue) fitPairs(encode func() ([]byte, error)) {
	for v != nil && len(v.Pairs) > 0 {
		if _, err := encode(); !errors.Is(err, ErrTooLarge) {
			return
		}
		v.Pairs, v.MorePairs = v.Pairs[:len(v.Pairs)/2], true
	}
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
	r.MorePairs = v.MorePairs || len(v.Pairs) > federation.MaxCallRates
	for _, p := range v.Pairs[:min(len(v.Pairs), federation.MaxCallRates)] {
		caller, bad := federation.ParseServiceName(p.Caller)
		name, err := federation.ParseServiceName(p.Service)
		if bad != nil || err != nil {
			continue
		}
		if r.Pairs == nil {
			r.Pairs = map[federation.CallPair]float64{}
		}
		r.Pairs[federation.CallPair{Caller: caller, Port: federation.ServicePort{Service: name, Port: p.Port, Protocol: p.Protocol}}] = min(max(p.PerSecond, 0), maxRate)
	}
	return r
}
