package invite

import (
	"context"
	"fmt"
	"slices"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/join"
)

// replaceable says of each name whether a token may take it from the cluster that has it.
func (s snapshot) replaceable() map[federation.ClusterName]tokenstore.Holder {
	out := map[federation.ClusterName]tokenstore.Holder{}
	add := func(who federation.Incarnation) {
		at := s.view.Locations[who.Cluster]
		out[who.Cluster] = tokenstore.Holder{Token: who.Token, Region: at.Region, Jurisdiction: at.Jurisdiction, Obstacle: s.replaceObstacle(who.Cluster)}
	}
	if founder := s.view.Charter.Founder; founder != "" {
		add(federation.Incarnation{Cluster: founder})
	}
	for _, a := range s.view.Admissions {
		add(a.Incarnation())
	}
	for c := range s.view.Removed {
		delete(out, c)
	}
	return out
}

func (s snapshot) replaceObstacle(c federation.ClusterName) string {
	domain := string(federation.ClusterTrustDomain(s.owner.Spec.Federation, c))
	if slices.ContainsFunc(s.owner.Spec.TrustBundles, func(b api.TrustBundle) bool { return b.TrustDomain == domain }) ||
		slices.ContainsFunc(s.owner.Spec.Seeds, func(seed api.Seed) bool { return seed.Cluster == string(c) }) {
		return fmt.Sprintf("the settings of %s name %s, and would win: delete it from spec.trustBundles and spec.seeds in every member", s.view.Self, c)
	}
	if slices.Contains(s.view.Charter.Authors, c) && !slices.Contains(s.view.Authors, c) {
		return fmt.Sprintf("authority.authors in %s lacks the author %s, so its policies would end: empty that setting, or use another author", s.view.Self, c)
	}
	if slices.ContainsFunc(s.view.Members, func(m reconcile.MemberView) bool { return m.Name == c && (m.Self || m.Present) }) {
		return fmt.Sprintf("cluster %s still runs and reaches the policy store: shut it down, or run `causewayctl leave` in it and invite the name with --cluster", c)
	}
	return ""
}

// vacate takes a name from the cluster that a token replaces: first the members' trust, then its access to
// the store. It returns nil once the view shows the name as free.
func (c *Controller) vacate(ctx context.Context, s snapshot, r tokenstore.Record) error {
	holder, held := s.replaceable()[r.Cluster]
	_, registered := s.member(r.Cluster)
	_, removed := s.view.Removed[r.Cluster]
	switch {
	case removed:
		return nil // checkName refuses
	case held && holder.Token != r.Replaces.Token:
		return join.Refuse(join.NameTaken, "another cluster has taken the name %s since token %s was created: %s", r.Cluster, r.ID, anotherToken)
	case held && holder.Obstacle != "":
		return join.Refuse(join.NameTaken, "%s", holder.Obstacle)
	case held:
		if err := c.deps.Engine.Retire(ctx, *r.Replaces); err != nil {
			return err
		}
		fallthrough
	case registered:
		return join.Refuse(join.Unavailable, "it is retiring the earlier %s", r.Cluster)
	}
	return c.deps.Store.Remove(ctx, r.Cluster)
}
