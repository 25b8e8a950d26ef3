package serviceimport

import (
	"slices"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// preferClose is the older name of PreferSameZone.
const preferClose = "PreferClose"

func isReady(e discoveryv1.Endpoint) bool { return ptr.Deref(e.Conditions.Ready, true) }

// endpoints lists the gateways at the ready addresses, and then as terminating those that get no new clients and still serve
// their old ones: some proxies reset the connections to an endpoint that leaves the slice. UDP has no terminating
// endpoints, because kube-proxy would keep flows there after the gateway has closed its ports.
// A starting gateway is listed likewise, so that proxies fall back to it when a standby has removed the others.
func (d derived) endpoints(ready []string, gateways []reconcile.GatewayView) (out []discoveryv1.Endpoint) {
	zones := map[string]federation.Zone{}
	var leaving []string
	for _, g := range gateways {
		for _, ip := range g.Addresses() {
			address := ip.String()
			if g.Connected || zones[address] == "" { // a new pod may have an old one's address
				zones[address] = g.Zone
			}
			if g.Connected && !g.Silent && (g.Draining || g.Drained || g.Isolated || g.Starting) && d.protocol() == federation.TCP && !slices.Contains(ready, address) {
				leaving = append(leaving, address)
			}
		}
	}
	// Proxies ignore all hints if one endpoint has none.
	hinted := d.prefersZone && !slices.ContainsFunc(ready, func(address string) bool { return zones[address] == "" })
	slices.Sort(leaving)
	for i, address := range slices.Concat(ready, slices.Compact(leaving)) {
		e := discoveryv1.Endpoint{
			Addresses: []string{address}, Zone: pointer(string(zones[address])),
			Conditions: discoveryv1.EndpointConditions{Ready: ptr.To(i < len(ready)), Serving: ptr.To(true), Terminating: ptr.To(i >= len(ready))},
		}
		if hinted && e.Zone != nil {
			e.Hints = &discoveryv1.EndpointHints{ForZones: []discoveryv1.ForZone{{Name: *e.Zone}}}
		}
		out = append(out, e)
	}
	return out
}
