package engine

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// clusterFilter says whether a cluster of a trust domain is accepted.
type clusterFilter = func(federation.ClusterName, federation.TrustDomain) bool

// gossipTrust says whose connections and signatures gossip accepts. It is always operators of this
// federation, each verified under the bundle of the trust domain that its certificate names.
type gossipTrust struct {
	identity   *identity.Source
	federation string
	self       federation.ClusterName
	// known accepts members and seeds.
	known clusterFilter
}

func (t gossipTrust) operators(accept clusterFilter) identity.Authorizer {
	return identity.Members(t.federation, identity.RoleOperator, accept)
}

func (t gossipTrust) ownCluster(c federation.ClusterName, td federation.TrustDomain) bool {
	own, _, ok := t.identity.Own()
	return ok && c == t.self && own.TrustDomain == td
}

func (t gossipTrust) serverTLS() *tls.Config {
	return t.identity.ServerConfig(t.operators(t.known), federation.ALPNGossip)
}

func (t gossipTrust) peerTLS(peer federation.ClusterName) *tls.Config {
	return t.clientTLS(peer, func(c federation.ClusterName, td federation.TrustDomain) bool { return c == peer && t.known(c, td) })
}

// leaderTLS is a standby's, and accepts only our own cluster.
func (t gossipTrust) leaderTLS() *tls.Config { return t.clientTLS(t.self, t.ownCluster) }

func (t gossipTrust) clientTLS(to federation.ClusterName, accept clusterFilter) *tls.Config {
	return t.identity.ClientConfig(t.operators(accept), federation.SeatServerName(t.federation, to), federation.ALPNGossip)
}

// verifyMember returns the cluster for which a chain may sign: a member, a seed, or our own.
func (t gossipTrust) verifyMember(chain []*x509.Certificate) (federation.ClusterName, error) {
	return t.verify(chain, func(c federation.ClusterName, td federation.TrustDomain) bool {
		return t.ownCluster(c, td) || t.known(c, td)
	})
}

// verifyFollowed accepts any cluster. A standby has not read who the members are; its leader has, and
// the records of non-members are dropped when the standby takes over.
func (t gossipTrust) verifyFollowed(chain []*x509.Certificate) (federation.ClusterName, error) {
	return t.verify(chain, func(federation.ClusterName, federation.TrustDomain) bool { return true })
}

func (t gossipTrust) verify(chain []*x509.Certificate, accept clusterFilter) (federation.ClusterName, error) {
	id, err := t.identity.Verify(tls.ConnectionState{PeerCertificates: chain})
	if err != nil {
		return "", err
	}
	return id.Cluster, t.operators(accept)(id)
}

func peerCluster(cs tls.ConnectionState) (federation.ClusterName, error) {
	id, err := identity.PeerID(cs)
	if err != nil {
		return "", fmt.Errorf("identity of the peer: %w", err)
	}
	return id.Cluster, nil
}
