// Package settings translates a MeshFederation's spec into the engine's settings. It is pure, and leaves
// what depends on other objects to the packages credentials, membership and exposure.
package settings

import (
	"bytes"
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// FromSpec returns the settings that follow from the spec alone. instance is the default of spec.cluster.instanceID.
func FromSpec(f *api.MeshFederation, instance string) engine.Settings {
	s := engine.Settings{
		Federation: f.Spec.Federation, Cluster: federation.ClusterName(f.Spec.Cluster.Name), Region: federation.Region(f.Spec.Cluster.Region),
		Zone: federation.Zone(f.Spec.Cluster.Zone), Jurisdiction: federation.Jurisdiction(f.Spec.Cluster.Jurisdiction),
		TrustDomain: federation.TrustDomain(f.Spec.TrustDomain), InstanceID: cmp.Or(f.Spec.Cluster.InstanceID, instance), Bundles: map[federation.TrustDomain][]byte{},
		FlatPodNetwork: f.Spec.PodNetwork == api.PodNetworkFlat,
		DenyByDefault:  f.Spec.Access != nil && f.Spec.Access.Default == api.AccessDeny, Transit: f.Spec.Gateway.Transit,
	}
	authority(&s, f.Spec.Authority)
	for _, e := range f.Spec.PolicyStore.Endpoints {
		s.StoreEndpoints = append(s.StoreEndpoints, string(e))
	}
	for _, a := range f.Spec.Gateway.Addresses {
		s.GatewayAddresses = append(s.GatewayAddresses, federation.GatewayAddress{Instance: a.Instance, Address: WithPort(string(a.Address), f.Spec.Gateway.Port)})
	}
	for _, b := range f.Spec.TrustBundles {
		Trust(&s, federation.TrustDomain(b.TrustDomain), []byte(b.PEM))
	}
	for _, seed := range f.Spec.Seeds {
		one := engine.Seed{Cluster: federation.ClusterName(seed.Cluster), TrustDomain: federation.TrustDomain(seed.TrustDomain)}
		for _, a := range seed.Addresses {
			one.Addresses = append(one.Addresses, WithPort(string(a), 0)) // spec.gateway.port applies only to this cluster
		}
		s.Seeds = append(s.Seeds, one)
		if td := bundleDomain(&s, seed); td != "" {
			Trust(&s, td, []byte(seed.Bundle))
		}
	}
	return s
}

// bundleDomain returns the trust domain that a seed's bundle holds roots of, or "" if there is none. That is never this
// cluster's by default, because such a root can sign for this cluster.
func bundleDomain(s *engine.Settings, seed api.Seed) federation.TrustDomain {
	switch {
	case seed.Bundle == "":
		return ""
	case seed.TrustDomain == "" && s.TrustDomain == federation.ClusterTrustDomain(s.Federation, s.Cluster):
		return federation.ClusterTrustDomain(s.Federation, federation.ClusterName(seed.Cluster))
	}
	return federation.TrustDomain(seed.TrustDomain)
}

// IgnoredBundle gives cause and remedy if a seed's bundle has a root that s does not trust, and else "".
func IgnoredBundle(f *api.MeshFederation, s *engine.Settings) string {
	trusted := rotation.KeysOf(rotation.Certificates(s.Bundles[s.TrustDomain]))
	untrusted := func(key identity.KeyID) bool { return !slices.Contains(trusted, key) }
	for _, seed := range f.Spec.Seeds {
		if bundleDomain(s, seed) == "" && slices.ContainsFunc(rotation.KeysOf(rotation.Certificates([]byte(seed.Bundle))), untrusted) {
			return "the bundle of the seed " + seed.Cluster + " is not trusted, because the seed has no trustDomain: set the one that these roots belong to, or remove the bundle"
		}
	}
	return ""
}

// authority copies spec.authority into s. If it is unset, every member may write policies, and the spec vouches for no cluster's location.
func authority(s *engine.Settings, a *api.Authority) {
	if a == nil {
		return
	}
	for _, c := range a.Authors {
		s.Authors = append(s.Authors, federation.ClusterName(c))
	}
	s.Locations = make(map[federation.ClusterName]federation.Location, len(a.Locations))
	for _, l := range a.Locations {
		s.Locations[federation.ClusterName(l.Cluster)] = federation.Location{Region: federation.Region(l.Region), Jurisdiction: federation.Jurisdiction(l.Jurisdiction)}
	}
}

// Trust adds certificates to a trust domain's bundle.
func Trust(s *engine.Settings, td federation.TrustDomain, pem []byte) {
	pem = append(bytes.TrimSpace(pem), '\n')
	if !bytes.Contains(s.Bundles[td], pem) {
		s.Bundles[td] = append(s.Bundles[td], pem...)
	}
}

// WithPort adds port to an address that has none. 0 stands for the gateways' default port.
func WithPort(address string, port int32) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	if port == 0 {
		port = 15443
	}
	return net.JoinHostPort(strings.Trim(address, "[]"), strconv.Itoa(int(port)))
}

// DeclaresMembers reports whether the manifest lists the federation's members.
func DeclaresMembers(f *api.MeshFederation) bool { return len(f.Spec.Members) > 0 }
