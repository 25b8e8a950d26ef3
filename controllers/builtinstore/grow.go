package builtinstore

import (
	"context"
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
)

// maxLearners is how many members the built-in store lets be without a vote: server.Config.BuiltIn.
const maxLearners = 2

// wanted are the clusters that should run members. The founder's values say which, for as long as the charter
// leaves it one and no member is declared. A removed cluster is not wanted, whatever they say.
func (r *round) wanted() []federation.ClusterName {
	want := slices.Clone(r.view.Charter.Voters)
	switch {
	case r.cfg.Role == Founder && (len(want) == 0 || slices.Contains(want, r.self) && len(r.view.Charter.Roster.Entries) == 0):
		want = append([]federation.ClusterName{r.self}, r.cfg.Members...)
	case len(want) == 0: // the founder is away with its values, so everything stays as it is
		for _, p := range r.members.Peers {
			if p.Name != "" {
				want = append(want, federation.ClusterName(p.Name))
			}
		}
	}
	return slices.DeleteFunc(want, func(c federation.ClusterName) bool {
		_, removed := r.removed[c]
		return removed
	})
}

// grow takes the next step towards the wanted members, and says what is waited for; nil is nothing.
func (r *round) grow(ctx context.Context, e *enrolments) error {
	if _, read := r.registered[r.self]; !read {
		if len(r.cfg.Members) == 0 {
			return nil
		}
		return fmt.Errorf("the operator of %s has not read the clusters' addresses yet", r.self)
	}
	waiting := r.step(ctx, e)
	if members, err := r.admin.Membership(ctx); err == nil {
		r.members = members
	}
	return waiting
}

func (r *round) step(ctx context.Context, e *enrolments) error {
	all := r.named()
	if err := r.tidy(ctx, all); err != nil {
		return err
	}
	// A new member must be told the names of all others, so one starts before the next is announced.
	if i := slices.IndexFunc(r.members.Peers, func(p admin.Peer) bool { return p.Name == "" }); i >= 0 {
		return fmt.Errorf("the member in %s has not started: it needs the chart values store.enabled and store.join there; see its pod %s", all.Peers[i].Name, Pod)
	}
	learners := slices.DeleteFunc(slices.Clone(all.Peers), func(p admin.Peer) bool { return !p.Learner })
	for _, cluster := range r.wanted() {
		if _, runs := all.Named(string(cluster)); !runs && len(learners) < maxLearners {
			return r.announce(ctx, e, cluster)
		}
	}
	return r.promote(ctx, learners)
}

// tidy removes learners that are not wanted, and keeps each member's URLs those of its cluster's gateways.
func (r *round) tidy(ctx context.Context, all admin.Membership) error {
	for i, p := range all.Peers {
		cluster := federation.ClusterName(p.Name)
		if p.Learner && !slices.Contains(r.wanted(), cluster) {
			if err := r.admin.RemovePeer(ctx, p.ID); err != nil {
				return fmt.Errorf("removing the learner at %v, which store.members does not list: %w", p.URLs, err)
			}
			return fmt.Errorf("the learner at %v is being removed, because store.members does not list it", p.URLs)
		}
		if urls := current(p.URLs, r.gateways(cluster)); !slices.Equal(urls, p.URLs) {
			if err := r.movePeer(ctx, all.Peers, i, urls); err != nil {
				return fmt.Errorf("telling the members the new addresses of %s: %w", cluster, err)
			}
		}
	}
	return nil
}

func (r *round) announce(ctx context.Context, e *enrolments, cluster federation.ClusterName) error {
	for _, c := range r.wanted() {
		if c != r.self && !slices.Contains(e.clusters(), c) && e.published.Credentials[c].Authority == "" {
			return fmt.Errorf("%s is to vote, but has not joined the federation with a token: join it, or name another cluster", c)
		}
		if len(r.gateways(c)) == 0 {
			return fmt.Errorf("cluster %s has no gateway address, and the other members must reach it: expose its gateways", c)
		}
	}
	if err := r.admin.AddLearner(ctx, r.gateways(cluster)); err != nil {
		return fmt.Errorf("adding the member in %s: %w", cluster, err)
	}
	return fmt.Errorf("the member in %s has been added as a learner, and is starting", cluster)
}

// promote gives the learners their votes once all of them are reached. A store of two voters needs both,
// so it should have them only for a moment.
func (r *round) promote(ctx context.Context, learners []admin.Peer) error {
	for _, p := range learners {
		if err := r.admin.Reach(ctx, p.ID, p.URLs); err != nil {
			return fmt.Errorf("the member in %s is not reached through its gateways, which must accept connections from other clusters: %w", p.Name, err)
		}
	}
	for _, p := range learners {
		if err := r.admin.PromotePeer(ctx, p.ID); err != nil {
			return fmt.Errorf("the member in %s has no vote yet: %w", p.Name, err)
		}
	}
	if len(learners) > 0 && len(r.members.Peers) < len(r.wanted()) {
		return fmt.Errorf("%d of %d members have been added", len(r.members.Peers), len(r.wanted()))
	}
	return nil
}
