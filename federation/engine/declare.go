package engine

import (
	"context"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Declare puts a manifest's new declarations in force, and says by cluster why one is refused. What a dismissed author has
// signed is inherited first. After policystore.ErrStale, call it again.
func (e *Engine) Declare(ctx context.Context, m reconcile.Manifest) (refused map[federation.ClusterName]error, err error) {
	err = e.asAuthor(func(v authorView) error {
		var next federation.Charter
		next, refused = v.spec.Declare(v.state, m)
		dismissed := slices.DeleteFunc(slices.Clone(v.spec.Authors), func(c federation.ClusterName) bool {
			return len(next.Authors) == 0 || slices.Contains(next.Authors, c) || next.Roster.Entry(c) == v.state.Charter.Roster.Entry(c)
		})
		return v.amend(ctx, next, dismissed)
	})
	return refused, err
}

// CheckManifest returns what Declare would refuse, and changes nothing.
func (e *Engine) CheckManifest(m reconcile.Manifest) (refused map[federation.ClusterName]error, err error) {
	err = e.asAuthor(func(v authorView) error {
		_, refused = v.spec.Declare(v.state, m)
		return nil
	})
	return refused, err
}

// SpendSecret binds a declaration's secret to a root, for all authors. It returns nil once the charter in force says so;
// after policystore.ErrStale, call it again.
func (e *Engine) SpendSecret(ctx context.Context, d federation.Declaration, root string) error {
	return e.asAuthor(func(v authorView) (err error) {
		next := v.state.Charter.Next(v.spec.Cluster)
		if next.Roster, err = next.Roster.Spend(d, root); err != nil {
			return err
		}
		return v.amend(ctx, next, nil)
	})
}
