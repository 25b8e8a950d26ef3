package builtinstore

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

const statusKey = "status.json"

// Status is what a cluster last learned about the built-in store. It is kept in ConfigMapStatus, so that
// an operator that starts finds the members that are left.
type Status struct {
	// CA is the SHA-256 of the public key of the store's CA. A Status of another store is ignored.
	CA string `json:"ca"`
	// ServerName is the TLS server name of all Endpoints.
	ServerName string `json:"serverName"`
	// Endpoints are the URLs at which this cluster reaches the voting members.
	Endpoints []string `json:"endpoints"`
	// Members are sorted by cluster. They are empty until the store has been asked.
	Members []Member `json:"members,omitempty"`
	// Admin says that this cluster, which is not the founder, has a CA for the store and a certificate of its root user.
	Admin bool `json:"admin,omitempty"`
	// Waiting says what keeps the store from having the members that are wanted. Only the author on duty sets it.
	Waiting string `json:"waiting,omitempty"`
	// Silent are the members of the federation of which nothing answers. It is set only while the store does not either.
	Silent []federation.ClusterName `json:"silent,omitempty"`
}

// Member is one member of the store.
type Member struct {
	Cluster federation.ClusterName `json:"cluster"`
	// Region is empty until the cluster has registered.
	Region federation.Region `json:"region,omitempty"`
	// Learner says that it has no vote yet.
	Learner bool `json:"learner,omitempty"`
	// Gateways are the URLs of its cluster's gateways.
	Gateways []string `json:"gateways,omitempty"`
}

// ReadStatus returns the zero Status in a cluster that does not use a built-in store.
func ReadStatus(ctx context.Context, reader client.Reader, namespace string) (Status, error) {
	var m corev1.ConfigMap
	if err := reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: ConfigMapStatus}, &m); client.IgnoreNotFound(err) != nil {
		return Status{}, fmt.Errorf("reading ConfigMap %s/%s: %w", namespace, ConfigMapStatus, err)
	}
	var s Status
	if json.Unmarshal([]byte(m.Data[statusKey]), &s) != nil {
		return Status{}, nil //nolint:nilerr // absent or spoiled: it is learned anew from any endpoint that the spec names
	}
	return s, nil
}

// Describes reports whether s is about the store that has this ca.crt.
func (s Status) Describes(ca []byte) bool {
	return s.CA == fingerprint(ca) || // while the CA is replaced, ca.crt holds two
		slices.ContainsFunc(rotation.Certificates(ca), func(c *x509.Certificate) bool { return s.CA == fingerprint(rotation.Encode(c)) })
}

// fingerprint is that of the CA's key, which a renewal of its certificate keeps.
func fingerprint(ca []byte) string {
	if cert, err := pki.ParseCertificate(ca); err == nil {
		ca = cert.RawSubjectPublicKeyInfo
	}
	sum := sha256.Sum256(ca)
	return hex.EncodeToString(sum[:])
}

// With returns the endpoints together with more, sorted and each once.
func (s Status) With(more ...string) []string { return sorted(slices.Concat(s.Endpoints, more)) }

func sorted(urls []string) []string { return slices.Compact(slices.Sorted(slices.Values(urls))) }

// Member returns the member in a cluster.
func (s Status) Member(cluster federation.ClusterName) (Member, bool) {
	i := slices.IndexFunc(s.Members, func(m Member) bool { return m.Cluster == cluster })
	if i < 0 {
		return Member{}, false
	}
	return s.Members[i], true
}

// Voters are the members that have a vote.
func (s Status) Voters() []Member {
	return slices.DeleteFunc(slices.Clone(s.Members), func(m Member) bool { return m.Learner })
}

// gateways are the URLs at which other clusters reach the voters.
func (s Status) gateways() (urls []string) {
	for _, m := range s.Voters() {
		urls = append(urls, m.Gateways...)
	}
	return sorted(urls)
}

// Warning says what the loss of one region would mean. It is empty if the store would keep its quorum,
// or if the members are not known.
func (s Status) Warning() string {
	voters := s.Voters()
	count := map[federation.Region]int{}
	for _, m := range voters {
		count[m.Region]++
	}
	var needed []string
	for region, n := range count {
		if region != "" && len(voters)-n <= len(voters)/2 {
			needed = append(needed, string(region))
		}
	}
	if len(needed) == 0 {
		return ""
	}
	slices.Sort(needed)
	has := fmt.Sprintf("%d voting members", len(voters))
	if len(voters) == 1 {
		has = "one member, in cluster " + string(voters[0].Cluster)
	}
	return fmt.Sprintf("the built-in policy store has %s. Without region %s, services with an active cluster would stop. "+
		"Other traffic would still flow and fail over, but no export, policy, drain or membership could change", has, strings.Join(needed, " or "))
}
