package builtinstore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// The errors of Enrol that trying again does not mend.
var (
	// ErrAbsent says that this cluster has no CA for a built-in store.
	ErrAbsent = errors.New("this cluster is not the founder of a built-in policy store, nor an author that has a CA for it")
	// ErrInvalidRequest says that the name or the certificate request cannot be used.
	ErrInvalidRequest = errors.New("the cluster cannot be enrolled in the policy store")
)

// Enrolment is how a cluster reaches the built-in store. It holds no secret.
type Enrolment struct {
	// Certificate is the cluster's client certificate, and CA the store's, as PEM.
	Certificate []byte `json:"certificate"`
	CA          []byte `json:"ca"`
	// Endpoints are the gateways of the clusters that run a member, as "https://host:port".
	Endpoints []string `json:"endpoints"`
	// ServerName is the TLS server name of all Endpoints.
	ServerName string `json:"serverName"`
}

// Enrol gives a cluster a user in the store, and a client certificate for the key of a PEM certificate
// request. The same key gets the same answer again. Another key takes the first one's place, so the caller
// must have decided that the name is the requester's.
func (s *Store) Enrol(ctx context.Context, cluster federation.ClusterName, requestPEM []byte) (Enrolment, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, err := s.begin(ctx)
	if err != nil {
		return Enrolment{}, err
	}
	if !r.administers() {
		return Enrolment{}, ErrAbsent
	}
	key, err := pki.RequestedKey(requestPEM)
	if err = errors.Join(err, r.checkName(cluster)); err != nil {
		return Enrolment{}, fmt.Errorf("%w: %w", ErrInvalidRequest, err)
	}
	defer r.close()
	if err := r.openAsRoot(ctx); err != nil {
		return Enrolment{}, err
	}
	out, err := r.enrolment()
	if err != nil {
		return Enrolment{}, err
	}
	e, err := r.enrolments(ctx)
	if err != nil {
		return Enrolment{}, err
	}
	if all := e.clusters(); len(all) >= MaxEnrolments && !slices.Contains(all, cluster) {
		return Enrolment{}, fmt.Errorf("%w: it has %d clusters, which is the limit; remove one first", ErrInvalidRequest, len(all))
	}
	if err := e.enrol(cluster, key); err != nil {
		return Enrolment{}, err
	}
	if cert, err := pki.ParseCertificate([]byte(e.Data[string(cluster)+clientSuffix])); err != nil || e.isRevoked(cert) {
		return Enrolment{}, fmt.Errorf("%w: its key was revoked when an earlier admission ended: run `causewayctl leave` in it, and join again", ErrInvalidRequest)
	}
	// Somebody may have run `causewayctl store remove-cluster` since this process wrote them.
	r.applied.forget(cluster)
	if err := r.serve(ctx, e, cluster); err != nil {
		return Enrolment{}, err
	}
	out.Certificate = []byte(e.published.Credentials[cluster].Certificate)
	return out, nil
}

// Remove undoes Enrol: it removes the cluster's member of the store if it runs one, its user, and its keys.
// What is gone already is no error, and neither is the absence of a built-in store.
func (s *Store) Remove(ctx context.Context, cluster federation.ClusterName) error {
	return s.asAdmin(ctx, func(r *round) error {
		if err := r.checkName(cluster); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalidRequest, err)
		}
		if err := r.openAsRoot(ctx); err != nil {
			return err
		}
		e, err := r.enrolments(ctx)
		if err != nil {
			return err
		}
		if err := r.removeMember(ctx, cluster); err != nil {
			return err
		}
		return r.unenrol(ctx, e, cluster)
	})
}

func (a applied) forget(cluster federation.ClusterName) {
	delete(a.users, cluster)
	delete(a.expelled, cluster)
}
