package tokenstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

// MaxOpen bounds the tokens that are open at one time.
const MaxOpen = 100

// ErrNotReady is wrapped by Create's error while the operator has not said what a token needs.
var ErrNotReady = errors.New("this cluster cannot invite yet")

// Invitation says whom a token is for.
type Invitation struct {
	Cluster  federation.ClusterName
	Location federation.Location
	Lifetime time.Duration
	// Replace takes the name from the cluster that has it. Empty parts of Location are then that cluster's.
	Replace bool
}

// Validate reports every fault of an invitation that shows without the cluster.
func (i Invitation) Validate() error {
	if i.Replace && i.Location.Region == "" {
		i.Location.Region = federation.Region(i.Cluster) // any valid one: Create fills it in
	}
	err := jointoken.ValidateNewcomer(i.Cluster, i.Location)
	if err == nil {
		err = admin.ValidateName(i.Cluster)
	}
	if i.Lifetime < time.Second || i.Lifetime > jointoken.MaxLifetime {
		err = errors.Join(err, fmt.Errorf("lifetime %s: want 1s to %s", i.Lifetime, jointoken.MaxLifetime))
	}
	return err
}

// Create issues a token at now, or says why it could not be redeemed.
func (s Store) Create(ctx context.Context, i Invitation, now time.Time) (jointoken.Token, error) {
	if err := i.Validate(); err != nil {
		return jointoken.Token{}, err
	}
	status, err := s.Status(ctx)
	if err != nil && !apierrors.IsNotFound(err) {
		return jointoken.Token{}, err
	}
	if err := status.check(i); err != nil {
		return jointoken.Token{}, err
	}
	var replaces *federation.Incarnation
	if old := status.Holders[i.Cluster]; i.Replace {
		replaces = &federation.Incarnation{Cluster: i.Cluster, Token: old.Token}
		i.Location = federation.Location{Region: cmp.Or(i.Location.Region, old.Region), Jurisdiction: cmp.Or(i.Location.Jurisdiction, old.Jurisdiction)}
	}
	if err := s.checkCapacity(ctx, now); err != nil {
		return jointoken.Token{}, err
	}
	t := jointoken.Token{
		Expires: now.Add(i.Lifetime).UTC().Round(time.Second), Federation: status.Federation, Inviter: status.Inviter, ExternalStore: status.ExternalStore,
		Cluster: i.Cluster, Region: i.Location.Region, Jurisdiction: i.Location.Jurisdiction,
	}
	t.ID, t.Secret = jointoken.NewCredentials()
	if _, err := t.Encode(); err != nil {
		return jointoken.Token{}, err
	}
	r := Record{
		ID: t.ID, Hash: jointoken.Hash(t.Secret), Federation: t.Federation, Cluster: t.Cluster, Region: t.Region, Jurisdiction: t.Jurisdiction, Expires: t.Expires, Replaces: replaces,
		meta: s.metaOf(t.ID),
	}
	for _, owner := range status.meta.OwnerReferences {
		owner.BlockOwnerDeletion = nil // it would need a right to the MeshFederation's finalizers
		r.meta.OwnerReferences = append(r.meta.OwnerReferences, owner)
	}
	if err := s.writer.Create(ctx, r.secret()); err != nil {
		return jointoken.Token{}, fmt.Errorf("storing the token's hash: %w", err)
	}
	return t, nil
}

func (s Store) metaOf(id string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: s.namespace, Name: namePrefix + id, Labels: map[string]string{Label: "true", api.LabelManagedBy: api.ManagedBy}}
}

// Add stores the record of a token that the operator issues for a declared secret. Without a hash, no client can present it.
func (s Store) Add(ctx context.Context, owner *api.MeshFederation, r Record, now time.Time) (Record, error) {
	if err := s.checkCapacity(ctx, now); err != nil {
		return r, err
	}
	r.meta = s.metaOf(r.ID)
	r.meta.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, api.GroupVersion.WithKind("MeshFederation"))}
	secret := r.secret()
	if err := s.writer.Create(ctx, secret); err != nil {
		return r, fmt.Errorf("storing token %s: %w", r.ID, err)
	}
	return recordOf(secret)
}

func (s Status) check(i Invitation) error {
	c := i.Cluster
	switch old, held := s.Holders[c]; {
	case s.Federation == "":
		return fmt.Errorf("%w: its operator has not read the policy store; see `causewayctl status`", ErrNotReady)
	case s.Obstacle != "":
		return errors.New(s.Obstacle)
	case i.Replace && held && old.Obstacle != "":
		return errors.New(old.Obstacle)
	case i.Replace && !held && s.Taken[c] != "":
		return fmt.Errorf("only a cluster that `causewayctl init` or `join` has installed can be replaced, and only by an operator of this release; %s", s.Taken[c])
	case i.Replace && !held:
		return fmt.Errorf("the federation has no cluster %s to replace: check the name with `causewayctl status`, or invite a new one with --cluster", c)
	case !i.Replace && s.Taken[c] != "":
		return errors.New(s.Taken[c])
	case len(s.Inviter.Addresses) == 0:
		return fmt.Errorf("%w: its gateways have no address that a newcomer could dial; wait for the load balancer, or set gateway.expose.addresses; the condition GatewaysReady of the MeshFederation says more", ErrNotReady)
	}
	return nil
}

func (s Store) checkCapacity(ctx context.Context, now time.Time) error {
	all, err := s.List(ctx)
	open := 0
	for _, r := range all {
		if r.State(now) == Open {
			open++
		}
	}
	if open >= MaxOpen {
		return fmt.Errorf("%d tokens are open, which is the limit: revoke some, or wait until they expire", open)
	}
	return err
}

// Revoke makes a token unusable. If it was redeemed and its cluster has not registered, the operator
// withdraws the admission. Revoking again is no error.
func (s Store) Revoke(ctx context.Context, id string) (r Record, err error) {
	if !jointoken.ValidID(id) {
		return r, fmt.Errorf("%.24q is not the ID of a token: see `causewayctl token list`", id)
	}
	err = retry.RetryOnConflict(retry.DefaultRetry, func() error {
		if r, err = s.Get(ctx, id); err != nil || r.Revoked {
			return err
		}
		if r.Joined {
			return fmt.Errorf("cluster %s has joined with token %s, which cannot be used again: to remove the cluster, run `causewayctl leave` in it, or `causewayctl cluster remove %s`", r.Cluster, id, r.Cluster)
		}
		r.Revoked = true
		return s.Update(ctx, r)
	})
	if apierrors.IsNotFound(err) {
		return r, fmt.Errorf("this cluster has no token %s: see `causewayctl token list`, and check --context", id)
	}
	return r, err
}
