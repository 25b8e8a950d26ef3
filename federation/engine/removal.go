package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// ErrMayNotRemove is wrapped by an error of RemoveCluster that trying again does not mend.
var ErrMayNotRemove = errors.New("the removal is refused")

// failedRemoval is the last failure of RemoveCluster.
type failedRemoval struct {
	cluster federation.ClusterName
	cause   string
	// removed says that the failure came after the removal was written.
	removed bool
}

// Drop says what of a removed author's values ends with it. The removing cluster inherits the rest.
type Drop struct {
	// Policies includes residency rules, defaults and export rules.
	Policies   bool
	Admissions bool
}

// RemoveCluster takes a cluster's name out of the federation for good. It is idempotent. drop is for an author that may have been compromised.
func (au *author) RemoveCluster(ctx context.Context, cluster federation.ClusterName, reason string, drop Drop) error {
	if store, err := au.store.writer(); err == nil && au.Removal(cluster).Obstacle == "" {
		store.InheritRemovals(ctx, cluster)
	}
	var dropped federation.Amendment
	for _, v := range au.Removal(cluster).Values {
		if drop.Policies && v.Residency != "" {
			dropped.Revoke = append(dropped.Revoke, v.Revocation())
		}
	}
	// What is inherited must be read from a current state. But an author that keeps writing must not put
	// off its own removal, so the last attempt does not insist on one.
	err := repeatStale(ctx, func(last bool) error { return au.removeCluster(ctx, cluster, reason, drop, !last) })
	removed := err == nil
	if removed && len(dropped.Revoke) > 0 { // the exporters' copies of the dropped residency rules end only on a revocation
		if err = repeatStale(ctx, func(bool) error { return au.Amend(ctx, dropped) }); err != nil {
			err = fmt.Errorf("its residency rules stay as kept rules: %w", err)
		}
	}
	if err == nil {
		au.removal.Store(nil)
	} else {
		au.removal.Store(&failedRemoval{cluster, err.Error(), removed})
	}
	return err
}

// repeatStale tries a write again, for 3 s, while the store has changed since it was read.
func repeatStale(ctx context.Context, write func(last bool) error) error {
	const repeats, pause = 30, 100 * time.Millisecond
	for left := repeats; ; left-- {
		err := write(left == 0)
		if left == 0 || !errors.Is(err, policystore.ErrStale) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pause):
		}
	}
}

func (au *author) removeCluster(ctx context.Context, cluster federation.ClusterName, reason string, drop Drop, insist bool) error {
	plan := au.Removal(cluster)
	if plan.Removed != nil {
		return nil
	}
	if plan.Obstacle != "" {
		return fmt.Errorf("%w: %s", ErrMayNotRemove, plan.Obstacle)
	}
	err := au.asAuthor(func(v authorView) error {
		if v.spec.RemovalObstacle(v.spec.Admissions, v.spec.Cluster, cluster) != "" { // this cluster's admission rests on that one
			if err := v.publish(ctx, v.spec.Anchored(v.state)); err != nil {
				return err
			}
		}
		estate := v.spec.Estate(v.state, v.admissions, cluster)
		if drop.Policies {
			estate.Policies, estate.ExportRules = v.spec.FencesOf(v.state, estate.Policies), nil
		}
		if drop.Admissions {
			estate.Admissions = nil
		}
		if err := v.store.Inherit(ctx, estate); err != nil {
			return err
		}
		removal := federation.Removal{Cluster: cluster, TrustDomain: federation.TrustDomain(plan.TrustDomain), Reason: reason, Time: time.Now()}
		if insist {
			return v.store.PutRemovalAt(ctx, removal, v.state.ContentRevision)
		}
		return v.store.PutRemoval(ctx, removal)
	})
	switch {
	case errors.Is(err, policystore.ErrInvalid):
		return fmt.Errorf("%w: %w", ErrMayNotRemove, err)
	case errors.Is(err, policystore.ErrForbidden):
		return fmt.Errorf("the policy store does not let this cluster write removals: run `causewayctl store add-cluster --author` for it again: %w", err)
	}
	return err
}

// Removal says what removing a cluster would do, or how far that has come.
func (au *author) Removal(cluster federation.ClusterName) explain.Removal {
	stored, spec := au.store.snapshot(), au.admissions.extend(au.role.Load().spec)
	if spec == nil || stored.state == nil {
		return explain.Removal{Cluster: string(cluster)}
	}
	out := spec.Removal(stored.state, cluster)
	out.Current = stored.current()
	out.Values, out.Admitted = reconcile.Describe(spec.Estate(stored.state, au.admissions.signed(), cluster))
	if failed := au.removal.Load(); failed != nil && failed.cluster == cluster && failed.removed == (out.Removed != nil) {
		out.Failure = failed.cause
	}
	return out
}

// mayRemove is a policystore.RemoveFunc for one federation.
func (s *admissionSet) mayRemove(federationName string, author, cluster federation.ClusterName) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.spec != nil && s.spec.Federation == federationName && s.under.RemovalObstacle(s.inForce, author, cluster) == ""
}

func (s storeSnapshot) removed() map[federation.ClusterName]policystore.Removed {
	if s.state == nil {
		return nil
	}
	return s.state.Removed
}

// ownRemoval says that this cluster was removed, and what to do; "" if it was not. settings may be nil.
func (s storeSnapshot) ownRemoval(settings *Settings) string {
	if settings == nil {
		return ""
	}
	r, removed := s.removed()[settings.Cluster]
	if !removed {
		return ""
	}
	return r.String() + ": run `causewayctl leave` here; it can join again only under another name"
}
