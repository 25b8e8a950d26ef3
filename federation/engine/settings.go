package engine

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Settings is the federation as the cluster's MeshFederation states it, with the
// Secrets that it refers to.
type Settings struct {
	Federation   string
	Cluster      federation.ClusterName
	Region       federation.Region
	Zone         federation.Zone
	Jurisdiction federation.Jurisdiction
	TrustDomain  federation.TrustDomain
	// InstanceID is the UID of the kube-system namespace.
	InstanceID string

	StoreEndpoints []string
	// StoreServerName is the TLS server name of all endpoints; empty is each one's host.
	StoreServerName string
	// StoreWarning says what the built-in store would not survive. It is only shown.
	StoreWarning string
	// StoreVoters are the clusters that run a voting member of the built-in store.
	StoreVoters []federation.ClusterName
	// Recovery is what the cluster has recorded of recoveries.
	Recovery reconcile.Recovery
	// StoreCA, StoreCert and StoreKey are PEM, under the store's own CA. All nil
	// while the Secret is missing: the engine then runs without the store.
	StoreCA, StoreCert, StoreKey []byte
	// StoreMemberCert is the certificate of this cluster's member of the built-in store. It is only shown.
	StoreMemberCert []byte

	// GatewayAddresses are advertised as they are; empty means what the gateways
	// themselves advertise.
	GatewayAddresses []federation.GatewayAddress
	// Exposed are the addresses at which something in front of the gateways (a
	// Service) exposes them, by instance. It goes before what that gateway advertises
	// itself; an empty one is not known yet, and the gateway is not advertised until
	// it is.
	Exposed map[string]string
	// Replicas are what Kubernetes says of the gateways' pods, by instance.
	Replicas map[string]reconcile.Replica
	// Transit offers the gateways as a relay between other members.
	Transit bool
	Seeds   []Seed
	Bundles map[federation.TrustDomain][]byte
	// Rotated are the bundles of admitted clusters that have replaced a key since their admission.
	Rotated map[federation.ClusterName]RotatedBundle
	// TrustVersion identifies the updates that Bundles and Rotated include.
	TrustVersion string
	// Authors are the clusters whose policies and drains count; empty is every member.
	Authors []federation.ClusterName
	// Locations say where clusters stand, on the word of the federation's authority.
	Locations map[federation.ClusterName]federation.Location
	// Initial says which of Authors, Bundles and Locations give way to the charter. The others win.
	Initial reconcile.Initial
	// UnknownVoters are the clusters that a founder's values name as voters, and that it has not enrolled.
	UnknownVoters []federation.ClusterName
	// FlatPodNetwork says that this cluster's pods reach those of other members at their own addresses.
	FlatPodNetwork bool
	// DenyByDefault closes the exports that no enforced AccessPolicy selects.
	DenyByDefault bool
	// CertPEM and KeyPEM are the operator's identity; nil until it is issued.
	CertPEM, KeyPEM []byte
}

// Seed is a member whose gateways can be reached before the store was read.
type Seed struct {
	Cluster     federation.ClusterName
	TrustDomain federation.TrustDomain // empty means our own, or the one named after Cluster if ours is named after us
	Addresses   []string
}

// Validate reports every fault of the settings at once.
func (s Settings) Validate() error {
	var errs []error
	if s.Federation == "" || s.Cluster == "" || s.Region == "" || s.TrustDomain == "" || s.InstanceID == "" {
		errs = append(errs, errors.New("federation, cluster, region, trust domain and instance ID are required"))
	}
	for _, seed := range s.Seeds {
		for _, a := range seed.Addresses {
			if _, _, err := net.SplitHostPort(a); err != nil {
				errs = append(errs, fmt.Errorf("seed %s: address %q: want host:port", seed.Cluster, a))
			}
		}
	}
	for _, g := range s.GatewayAddresses {
		if _, _, err := net.SplitHostPort(g.Address); err != nil {
			errs = append(errs, fmt.Errorf("gateway %s: address %q: want host:port", g.Instance, g.Address))
		}
	}
	for instance, address := range s.Exposed {
		if _, _, err := net.SplitHostPort(address); err != nil && address != "" {
			errs = append(errs, fmt.Errorf("gateway %s: exposed at %q: want host:port", instance, address))
		}
	}
	if _, err := s.storeTLS(); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// storeTLS is the client's side of the store connection; nil without the Secret.
func (s Settings) storeTLS() (*tls.Config, error) {
	if s.StoreCA == nil && s.StoreCert == nil && s.StoreKey == nil {
		return nil, nil
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(s.StoreCA) {
		return nil, errors.New("policy store: ca.crt holds no certificate")
	}
	cert, err := tls.X509KeyPair(s.StoreCert, s.StoreKey)
	if err != nil {
		return nil, fmt.Errorf("policy store: reading tls.crt and tls.key: %w", err)
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: []tls.Certificate{cert}, ServerName: s.StoreServerName}, nil
}

// sameStore says whether a store client made for s serves o as well.
func (s Settings) sameStore(o Settings) bool {
	return s.Federation == o.Federation && s.Cluster == o.Cluster && slices.Equal(s.StoreEndpoints, o.StoreEndpoints) &&
		s.StoreServerName == o.StoreServerName && bytes.Equal(s.StoreCA, o.StoreCA) && bytes.Equal(s.StoreCert, o.StoreCert) && bytes.Equal(s.StoreKey, o.StoreKey)
}

// sameSeat says whether a seat, or a book, of s is one of o as well.
func (s Settings) sameSeat(o Settings) bool {
	return s.Federation == o.Federation && s.Cluster == o.Cluster
}

// outboundOnly reports whether no gateway of this cluster can be dialled.
func (s Settings) outboundOnly() bool { return dialsOutOnly(s.GatewayAddresses) }

func dialsOutOnly(gateways []federation.GatewayAddress) bool {
	dialable := func(g federation.GatewayAddress) bool { return !g.OutboundOnly() }
	return len(gateways) > 0 && !slices.ContainsFunc(gateways, dialable)
}

func (s Settings) equal(o Settings) bool { return reflect.DeepEqual(s, o) }

// spec is the part of the settings that decisions depend on.
func (s Settings) spec() *reconcile.Spec {
	return &reconcile.Spec{
		InstanceID: s.InstanceID,
		Federation: s.Federation, Cluster: s.Cluster, Region: s.Region, Seeds: s.seedPeers(), Exposed: s.Exposed, Replicas: s.Replicas,
		Bundles: s.Bundles, Authors: s.Authors, Locations: s.Locations, FlatPodNetwork: s.FlatPodNetwork, Domains: s.domains(),
		DenyByDefault: s.DenyByDefault, Initial: s.Initial, UnknownVoters: s.UnknownVoters, Voters: s.StoreVoters, Recovery: s.Recovery,
	}
}

// seedPeers are the seeds' addresses by cluster, without our own.
func (s Settings) seedPeers() map[federation.ClusterName][]string {
	out := map[federation.ClusterName][]string{}
	for _, seed := range s.Seeds {
		if seed.Cluster != s.Cluster {
			out[seed.Cluster] = append(out[seed.Cluster], seed.Addresses...)
		}
	}
	return out
}

func (s Settings) seedDomain(c federation.ClusterName) (federation.TrustDomain, bool) {
	for _, seed := range s.Seeds {
		if seed.Cluster == c {
			// No other cluster can have a domain that is named after this one.
			if seed.TrustDomain == "" && s.TrustDomain == federation.ClusterTrustDomain(s.Federation, s.Cluster) {
				return federation.ClusterTrustDomain(s.Federation, c), true
			}
			if seed.TrustDomain == "" {
				return s.TrustDomain, true
			}
			return seed.TrustDomain, true
		}
	}
	return "", false
}
