package policystore

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/etcdclient"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// Config says which store, and as whom.
type Config struct {
	Federation string
	Cluster    federation.ClusterName
	// Endpoints are the store's client URLs, "https://host:port" (or "host:port").
	Endpoints []string
	// TLS is the client's, under the store's own CA. Nil is plain TCP, for tests.
	TLS *tls.Config
	// RequestTimeout bounds each request. Default 5 s.
	RequestTimeout time.Duration
	// ProofInterval is how often the store must prove that what we hold is current. One that
	// is silent is told lost 2 s after a proof is due. Default 1 s.
	ProofInterval time.Duration
	// RetryMin and RetryMax bound the jittered back-off. Defaults 200 ms and 5 s.
	RetryMin, RetryMax time.Duration
	// Unsealed neither signs nor verifies: for tests, and tools that read no values.
	Unsealed bool
	// Known is what an earlier process learnt of the store (Status.Known). A store that
	// does not fit it is refused as Rewound. Default: nothing is known, and the store that
	// is met first is trusted.
	Known Known
	// Charter is the newest that is known from elsewhere: the answer to a token, or an earlier client.
	Charter federation.Charter
	// PresenceTTL is how long after the last sign of life our key presence/<cluster> stays,
	// in whole seconds, at least 2 s. Default 10 s.
	PresenceTTL time.Duration
	// ElectionTTL is how long a leader that died keeps others from leading, in whole
	// seconds, at least 2 s. Default 10 s.
	ElectionTTL time.Duration
}

// DefaultConfig returns the defaults; Federation, Cluster and Endpoints are the caller's.
func DefaultConfig() Config {
	return Config{
		RequestTimeout: etcdclient.DefaultRequestTimeout,
		ProofInterval:  time.Second,
		RetryMin:       etcdclient.DefaultFirstRetry,
		RetryMax:       etcdclient.DefaultLongestRetry,
		PresenceTTL:    10 * time.Second,
		ElectionTTL:    10 * time.Second,
	}
}

// withDefaults fills in the durations that are zero.
func (c Config) withDefaults() Config {
	def := DefaultConfig()
	c.RequestTimeout, c.ProofInterval = cmp.Or(c.RequestTimeout, def.RequestTimeout), cmp.Or(c.ProofInterval, def.ProofInterval)
	c.RetryMin, c.RetryMax = cmp.Or(c.RetryMin, def.RetryMin), cmp.Or(c.RetryMax, def.RetryMax)
	c.PresenceTTL, c.ElectionTTL = cmp.Or(c.PresenceTTL, def.PresenceTTL), cmp.Or(c.ElectionTTL, def.ElectionTTL)
	return c
}

// etcd is the part of the configuration that says how to reach the store.
func (c Config) etcd() etcdclient.Config {
	return etcdclient.Config{Endpoints: c.Endpoints, TLS: c.TLS, RequestTimeout: c.RequestTimeout, RetryMin: c.RetryMin, RetryMax: c.RetryMax}
}

// Validate joins all faults.
func (c Config) Validate() error {
	var errs []error
	if !schema.ValidKeyPart(c.Federation) {
		errs = append(errs, fmt.Errorf("policystore: federation name %q can't be part of a key", c.Federation))
	}
	if !schema.ValidKeyPart(string(c.Cluster)) {
		errs = append(errs, fmt.Errorf("policystore: cluster name %q can't be part of a key", c.Cluster))
	}
	errs = append(errs, etcdclient.ValidateEndpoints(c.Endpoints))
	if c.RequestTimeout <= 0 || c.ProofInterval <= 0 || c.RetryMin <= 0 || c.RetryMax < c.RetryMin {
		errs = append(errs, errors.New("policystore: timeouts must be positive and RetryMin at most RetryMax"))
	}
	if c.PresenceTTL < minTTL || c.ElectionTTL < minTTL {
		errs = append(errs, fmt.Errorf("policystore: presence and elections need a TTL of at least %s", minTTL))
	}
	return errors.Join(errs...)
}

// minTTL is the shortest that etcd grants by its default election timeout.
const minTTL = 2 * time.Second

// Deps are what the store's client needs from outside.
type Deps struct {
	Log     *slog.Logger
	Metrics prometheus.Registerer
	// Certificate is the operator's identity, with which values are signed; its key must
	// be ECDSA P-256. While it returns an error writes fail with ErrNoSigner. Required
	// unless Config.Unsealed.
	Certificate func() (*tls.Certificate, error)
	// VerifyChain says to whom a chain belonged when it was valid, if it leads to an
	// authority that is trusted now: identity.Source's VerifyRested. Any goroutine calls
	// it. Required unless Config.Unsealed.
	VerifyChain func([]*x509.Certificate) (identity.ID, error)
	// Retiring reports whether a chain depends on a key that is about to be retired. What this cluster
	// may write is then signed again. Optional: identity.Source's Retiring.
	Retiring func([]*x509.Certificate) bool
	// TrustChanged returns a channel that is closed when VerifyChain may judge otherwise
	// than before; everything is read again then. Optional: identity.Source's Changed.
	TrustChanged func() <-chan struct{}
	// Domain is the trust domain in which a cluster must sign, if that is known without
	// its registration; false takes what the registration says. Optional.
	Domain func(federation.ClusterName) (federation.TrustDomain, bool)
	// Admit is called on Run's goroutine whenever admissions or registrations may have changed, before
	// a State shows the change. Optional: without it admissions have no effect.
	Admit AdmitFunc
	// MayRemove is called on Run's goroutine, after Admit. Optional: without it no new removal is accepted.
	MayRemove RemoveFunc
	// MayAmend says whether a cluster's signature puts a newer charter in force, and Charter gets the one in
	// force, without the anchors of removed clusters, before each call of Admit. Both are called on Run's goroutine. Optional: without them no charter counts.
	MayAmend func(federation.ClusterName) bool
	Charter  func(federation.Charter)
	// Dial connects to an endpoint's "host:port". Optional: gRPC does, by a proxy if the
	// environment names one.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Memory outlives the process. Optional: without it a client knows nothing until it
	// has read the store.
	Memory Memory
	// OnChange gets each new State, one call at a time; it must not block for long.
	// Optional.
	OnChange func(State)
}

func (d Deps) validate(c Config) error {
	if c.Unsealed || d.Certificate != nil && d.VerifyChain != nil {
		return nil
	}
	return errors.New("policystore: values are signed and verified: Certificate and VerifyChain are needed")
}
