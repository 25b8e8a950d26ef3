package export

import (
	"fmt"
	"net/netip"
	"slices"

	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/causeway-mesh/causeway/federation"
)

// dialable returns the slices with only those endpoints that gateways can connect to, and says
// why others are left out. families are the gateways'; nil is unknown, and excludes none.
func dialable(list []discoveryv1.EndpointSlice, families []federation.IPFamily) (kept []discoveryv1.EndpointSlice, faults []string) {
	var otherFamily []string
	for _, slice := range list {
		all := len(slice.Endpoints)
		slice.Endpoints = slices.DeleteFunc(slices.Clone(slice.Endpoints), func(e discoveryv1.Endpoint) bool { return !addressOf(e).IsValid() })
		switch {
		case all == 0:
		case slice.AddressType == discoveryv1.AddressTypeFQDN || len(slice.Endpoints) < all:
			faults = append(faults, fmt.Sprintf("EndpointSlice %q has endpoints that are not IP addresses, which gateways do not dial: list them by IP", slice.Name))
			if slice.AddressType != discoveryv1.AddressTypeFQDN {
				kept = append(kept, slice)
			}
		case families != nil && !slices.Contains(families, federation.IPFamily(slice.AddressType)):
			otherFamily = append(otherFamily, fmt.Sprintf("EndpointSlice %q is %s, and the gateways' pods have no such address: add the family %s to the Service",
				slice.Name, slice.AddressType, families[0]))
		default:
			kept = append(kept, slice)
		}
	}
	if len(kept) == 0 { // else they are the second addresses of a dual-stack Service's pods
		faults = append(faults, otherFamily...)
	}
	slices.Sort(faults)
	return kept, faults
}

// addressOf is an endpoint's first address, as the API says to use; the zero value if it is no IP.
func addressOf(e discoveryv1.Endpoint) netip.Addr {
	if len(e.Addresses) == 0 {
		return netip.Addr{}
	}
	address, _ := netip.ParseAddr(e.Addresses[0])
	return address.Unmap()
}
