package rotation

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

const (
	// DefaultGrace is Request.Grace where the user gives none.
	DefaultGrace = time.Minute
	// MaxGrace bounds Request.Grace.
	MaxGrace = 24 * time.Hour
	// MaxFileBytes bounds Request.CA and Request.Bundle.
	MaxFileBytes = 64 << 10
)

// Request asks for a rotation.
type Request struct {
	Kind rotation.Kind
	// CA is the issuer's new CA: PEM with its chain and its key, or a cluster's file from `causewayctl certs`.
	CA []byte
	// Bundle is a new root, as PEM, for an issuer that the user switches.
	Bundle []byte
	// Grace is Rotation.Grace.
	Grace time.Duration
}

// parse returns the rotation to store, and the data of SecretNextCA if the request has a CA.
func (q Request) parse(now time.Time) (Rotation, map[string][]byte, error) {
	r := Rotation{Kind: q.Kind, Phase: rotation.Requested, Started: now.UTC(), Grace: metav1.Duration{Duration: q.Grace}}
	switch {
	case !slices.Contains(rotation.Kinds(), q.Kind):
		return r, nil, fmt.Errorf("%q cannot be rotated: want one of %v", q.Kind, rotation.Kinds())
	case q.Grace < 0 || q.Grace > MaxGrace:
		return r, nil, fmt.Errorf("--grace %s: want 0 to %s", q.Grace, MaxGrace)
	case max(len(q.CA), len(q.Bundle)) > MaxFileBytes:
		return r, nil, fmt.Errorf("the file has more than %d bytes: give only the CA's certificates and key", MaxFileBytes)
	case q.Bundle != nil && (q.CA != nil || q.Kind != rotation.Root):
		return r, nil, errors.New("--bundle is only for a root, and in place of --ca")
	case q.CA != nil && q.Kind != rotation.Root && q.Kind != rotation.Intermediate:
		return r, nil, errors.New("--ca is only for a root or an intermediate")
	case q.Bundle != nil:
		roots, err := parseRoot(q.Bundle, now)
		if err != nil {
			return r, nil, fmt.Errorf("--bundle: %w", err)
		}
		r.Roots = string(rotation.Encode(roots...))
	case q.CA != nil:
		certPEM, keyPEM := splitCA(q.CA)
		chain, err := parseCA(certPEM, keyPEM, now)
		if err != nil {
			return r, nil, fmt.Errorf("--ca: %w", err)
		}
		r.NextCA = identity.KeyOf(chain[0])
		return r, map[string][]byte{corev1.TLSCertKey: certPEM, corev1.TLSPrivateKeyKey: keyPEM}, nil
	}
	return r, nil, nil
}

// splitCA separates Request.CA into certificates and key.
func splitCA(text []byte) (certPEM, keyPEM []byte) {
	first, _, _ := strings.Cut(string(text), "\n---\n") // `causewayctl certs` writes the CA's Secret first
	var s corev1.Secret
	if yaml.Unmarshal([]byte(first), &s) == nil && s.Kind == "Secret" {
		return []byte(s.StringData[corev1.TLSCertKey]), []byte(s.StringData[corev1.TLSPrivateKeyKey])
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, "PRIVATE KEY") {
			keyPEM = pem.EncodeToMemory(block)
		} else if block.Type == "CERTIFICATE" {
			certPEM = append(certPEM, pem.EncodeToMemory(block)...)
		}
	}
	return certPEM, keyPEM
}

// Client is what a front end needs to start and watch rotations in one cluster.
type Client struct{ objects }

// NewClient returns a Client. c must not cache.
func NewClient(c client.Client, namespace string) Client { return Client{objects{c, c, namespace}} }

func (c Client) read(ctx context.Context) (*document[Status], *api.MeshFederation, error) {
	owner, err := inforce.Find(ctx, c.reader)
	if err != nil {
		return nil, nil, err
	}
	status, err := read[Status](ctx, c.reader, c.namespace, ConfigMapStatus, owner)
	if err == nil && status.value.Cluster == "" {
		err = fmt.Errorf("the operator has not written ConfigMap %s/%s: if it has just started, try again", c.namespace, ConfigMapStatus)
	}
	return status, owner, err
}

// Status returns what the leading operator wrote last.
func (c Client) Status(ctx context.Context) (Status, error) {
	status, _, err := c.read(ctx)
	if err != nil {
		return Status{}, err
	}
	return status.value, nil
}

// Start stores a request. If the same one is under way it changes nothing, and resumed is true.
func (c Client) Start(ctx context.Context, q Request, now time.Time) (resumed bool, err error) {
	want, ca, err := q.parse(now)
	if err != nil {
		return false, err
	}
	err = retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		status, owner, err := c.read(ctx)
		if err != nil {
			return err
		}
		if have := status.value.Rotation; !have.Phase.Ended() {
			if resumed = have.Kind == want.Kind && (want.NextCA == "" || want.NextCA == have.NextCA) && (want.Roots == "" || want.Roots == have.Roots); resumed {
				return nil
			}
			return fmt.Errorf("another rotation, of the %s, is in the phase %s: finish it with `causewayctl trust rotate %[1]s`, or add --abort", have.Kind, have.Phase)
		}
		if ca != nil {
			if err := c.putSecret(ctx, SecretNextCA, owner, ca); err != nil {
				return err
			}
		}
		status.value.Rotation = want
		return status.save(ctx, c.writer, owner)
	})
	return resumed, err
}

// Abort asks the operator to take back the rotation under way.
func (c Client) Abort(ctx context.Context, kind rotation.Kind) error {
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		status, owner, err := c.read(ctx)
		if err != nil {
			return err
		}
		switch r := status.value.Rotation; {
		case r.Phase.Ended() || r.Kind != kind:
			return fmt.Errorf("no rotation of the %s is under way: see `causewayctl trust status`", kind)
		case !r.CanAbort():
			return fmt.Errorf("the rotation is in the phase %s, and certificates may depend on it: let it finish, then rotate again", r.Phase)
		}
		status.value.Rotation.Abort = true
		return status.save(ctx, c.writer, owner)
	})
}
