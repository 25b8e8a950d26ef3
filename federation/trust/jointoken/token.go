package jointoken

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"regexp"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// The lifetime of a token.
const (
	DefaultLifetime = 15 * time.Minute
	MaxLifetime     = 24 * time.Hour
)

const (
	idBytes     = 10
	secretBytes = 32
)

// Token invites one cluster into a federation, once.
type Token struct {
	// ID names the token in lists and logs. It travels unencrypted.
	ID string `json:"id"`
	// Secret proves that its sender holds the token.
	Secret []byte `json:"secret"`
	// Expires is by the inviter's clock.
	Expires time.Time `json:"expires"`

	Federation string `json:"federation"`
	// Cluster, Region and Jurisdiction are the newcomer's, as the inviter has fixed them.
	Cluster      federation.ClusterName  `json:"cluster"`
	Region       federation.Region       `json:"region"`
	Jurisdiction federation.Jurisdiction `json:"jurisdiction,omitempty"`

	Inviter Inviter `json:"inviter"`
	// ExternalStore says that the inviter hands out no access to the policy store: the newcomer
	// needs a spec.policyStore of its own.
	ExternalStore bool `json:"externalStore,omitempty"`
}

// Inviter is the cluster that redeems a token.
type Inviter struct {
	Cluster     federation.ClusterName `json:"cluster"`
	TrustDomain federation.TrustDomain `json:"trustDomain"`
	// Addresses are its gateways, "host:port" each.
	Addresses []string `json:"addresses"`
	// Bundle holds its root certificates, as PEM. The newcomer talks only to a server under them.
	Bundle string `json:"bundle"`
}

// NewCredentials returns a random ID and secret for a token.
func NewCredentials() (id string, secret []byte) {
	random := make([]byte, idBytes+secretBytes)
	_, _ = rand.Read(random) // never fails
	return hex.EncodeToString(random[:idBytes]), random[idBytes:]
}

// Hash is what the inviter keeps of a secret. The secret is random, so it needs no salt.
func Hash(secret []byte) []byte {
	sum := sha256.Sum256(secret)
	return sum[:]
}

// TrustDomain is the trust domain that the newcomer must have.
func (t Token) TrustDomain() federation.TrustDomain {
	return federation.ClusterTrustDomain(t.Federation, t.Cluster)
}

// Expired reports whether the token has expired at now.
func (t Token) Expired(now time.Time) bool { return !now.Before(t.Expires) }

// String describes the token without its secret. Encode gives the token itself.
func (t Token) String() string {
	return fmt.Sprintf("token %s for cluster %s of federation %s", t.ID, t.Cluster, t.Federation)
}

var (
	idPattern     = regexp.MustCompile(`^[0-9a-f]{20}$`)
	labelPattern  = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
	placePattern  = regexp.MustCompile(`^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$`)
	targetPattern = regexp.MustCompile(`^[][A-Za-z0-9.:-]{1,300}$`)
)

// ValidID reports whether id has the form of a token's ID.
func ValidID(id string) bool { return idPattern.MatchString(id) }

// ValidateNewcomer reports every fault of a newcomer's name and location.
func ValidateNewcomer(c federation.ClusterName, at federation.Location) error {
	const place = "want at most 63 letters, digits, '-', '_' and '.', beginning and ending with a letter or digit"
	errs := []error{label("cluster name", string(c))}
	if !placePattern.MatchString(string(at.Region)) {
		errs = append(errs, fmt.Errorf("region %.80q: %s", at.Region, place))
	}
	if at.Jurisdiction != "" && !placePattern.MatchString(string(at.Jurisdiction)) {
		errs = append(errs, fmt.Errorf("jurisdiction %.80q: %s", at.Jurisdiction, place))
	}
	return errors.Join(errs...)
}

// Validate reports every fault of the token's content. It does not look at the clock.
func (t Token) Validate() error {
	errs := []error{
		label("federation", t.Federation), t.Inviter.validate(),
		ValidateNewcomer(t.Cluster, federation.Location{Region: t.Region, Jurisdiction: t.Jurisdiction}),
	}
	if !ValidID(t.ID) || len(t.Secret) != secretBytes || t.Expires.IsZero() {
		errs = append(errs, errors.New("its ID, secret or expiry is missing or malformed"))
	}
	if t.Cluster == t.Inviter.Cluster {
		errs = append(errs, errors.New("it invites the inviter itself"))
	}
	return errors.Join(errs...)
}

func (i Inviter) validate() error {
	errs := []error{label("inviter", string(i.Cluster))}
	if n := len(i.Addresses); n == 0 || n > federation.MaxGatewaysPerCluster {
		errs = append(errs, fmt.Errorf("the inviter has %d addresses, want 1 to %d", n, federation.MaxGatewaysPerCluster))
	}
	for _, a := range i.Addresses {
		if _, _, err := net.SplitHostPort(a); err != nil || !targetPattern.MatchString(a) {
			errs = append(errs, fmt.Errorf("the inviter's address %.80q: want host:port", a))
		}
	}
	if err := identity.CheckBundle(i.TrustDomain, []byte(i.Bundle)); err != nil {
		errs = append(errs, fmt.Errorf("the inviter's roots: %w", err))
	}
	return errors.Join(errs...)
}

func label(what, name string) error {
	if labelPattern.MatchString(name) {
		return nil
	}
	return fmt.Errorf("%s %.80q: want a DNS label: at most 63 lower-case letters, digits and '-'", what, name)
}
