package invite

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// retention is how long a token's record outlives the token. An admitted cluster has until then
// to register.
const retention = time.Hour

// sweep notes which admitted clusters have registered, withdraws the admissions of those that have
// left or never came, and deletes old records.
func (c *Controller) sweep(ctx context.Context, s snapshot, awaited []federation.ClusterName) error {
	records, err := c.tokens.List(ctx)
	if apierrors.IsForbidden(err) && len(s.view.Admissions) == 0 {
		return nil // a federation without tokens needs no right to list Secrets
	}
	if err != nil {
		return err
	}
	var errs []error
	joining := map[string]tokenstore.Record{}
	for _, r := range records {
		if c.now().Sub(r.Expires) > retention {
			errs = append(errs, c.tokens.Delete(ctx, r))
		} else if !r.Joined {
			joining[r.ID] = r
		}
	}
	admissions := slices.Collect(maps.Values(s.view.Admissions))
	if founder := s.view.Charter.Founder; founder != "" {
		admissions = append(admissions, federation.Admission{Author: founder, Cluster: founder})
	}
	for _, a := range admissions {
		_, registered := s.member(a.Cluster)
		r, expected := joining[a.Token]
		switch {
		case !s.answersFor(a) || !s.current():
		case registered && expected:
			r.Joined, r.Revoked = true, false // a revocation came too late, and the list must not claim otherwise
			errs = append(errs, c.tokens.Update(ctx, r))
		case !registered && (!expected || r.Revoked) && !slices.Contains(awaited, a.Cluster):
			errs = append(errs, c.withdraw(ctx, a))
		}
	}
	return errors.Join(errs...)
}

// answersFor reports whether this cluster withdraws an admission when its cluster has left. The steward does
// so for a cluster that has no other author behind it.
func (s snapshot) answersFor(a federation.Admission) bool {
	if a.Author == a.Cluster {
		return s.view.Steward == s.view.Self && s.obstacle() == ""
	}
	return a.Author == s.view.Self
}

func (c *Controller) withdraw(ctx context.Context, a federation.Admission) error {
	switch err := c.retire(ctx, a); {
	case errors.Is(err, policystore.ErrNameTaken): // it is registered after all
	case err != nil:
		return fmt.Errorf("withdrawing the admission of cluster %s: %w", a.Cluster, err)
	default:
		log.FromContext(ctx).Info("withdrew the admission of a cluster that has left, or has not joined", "cluster", a.Cluster, "token", a.Token)
	}
	return nil
}
