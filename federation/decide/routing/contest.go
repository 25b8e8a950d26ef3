package routing

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Contest is how one policy stands among those of one service. Policies that agree on a setting have both won it.
type Contest struct {
	// Applies says that at least one of its settings holds, or that it has none.
	Applies bool
	// Rival is equally specific and older, and gives the settings Lost other values; nil is none. Lost is empty
	// if Rival is another cluster's copy with other rules, which holds in the policy's place as a whole.
	Rival *federation.Policy
	Lost  []federation.Setting
	// Narrower is more specific, and gives one of its settings another value; nil is none.
	Narrower *federation.Policy
}

// Contest compares a policy that reaches the service with those that its settings come from.
func (r Ruling) Contest(p *federation.Policy) (c Contest) {
	yields := func(to *federation.Policy) bool {
		if to.Scope < p.Scope {
			c.Narrower = cmp.Or(c.Narrower, to)
		} else {
			c.Rival = cmp.Or(c.Rival, to)
		}
		return c.Rival == to
	}
	first := p // of its copies
	if i := slices.IndexFunc(r.Policies, func(o *federation.Policy) bool { return areCopies(o, p) }); i >= 0 {
		first = r.Policies[i]
	}
	if first != p && !first.SameRules(p.Rules) {
		yields(first)
		return c
	}
	for s := range federation.Settings() {
		if !p.Sets(s) {
			continue
		}
		switch from := r.source(s); {
		case from == nil || from == p || from.Only(s).SameRules(p.Only(s)):
			c.Applies = true
		case from.Scope > p.Scope: // only this copy resets it
			yields(first)
		case yields(from):
			c.Lost = append(c.Lost, s)
		}
	}
	c.Applies = c.Applies || c.Rival == nil && c.Narrower == nil
	return c
}

// Rulings yields the services that p reaches with what holds for each, sorted unless p names them. p takes the place of
// its own version among policies, which are sorted by Order.
func Rulings(p *federation.Policy, policies []*federation.Policy, exports map[federation.ServiceName][]federation.Export) iter.Seq2[federation.ServiceName, Ruling] {
	return func(yield func(federation.ServiceName, Ruling) bool) {
		all := append(slices.DeleteFunc(slices.Clone(policies), func(o *federation.Policy) bool { return o.ID == p.ID }), p)
		slices.SortStableFunc(all, func(a, b *federation.Policy) int { return cmp.Compare(a.Order, b.Order) })
		registry, services := (*rulebook)(nil).of(all), p.Targets
		if p.Scope != federation.ScopeName {
			services = slices.SortedFunc(slices.Values(reachedBy(p, exports)), federation.ServiceName.Compare)
		}
		for _, service := range services {
			if !yield(service, registry.rule(service, exports[service])) {
				return
			}
		}
	}
}

// Clashes describes the settings of a service that one policy could not have together, where p is the source of either.
// Each sentence names both policies, and what holds.
func (r Ruling) Clashes(service federation.ServiceName, p federation.PolicyID) (out []string) {
	merged := r.merged()
	http, spill := &merged.HTTP, &merged.Spill
	for _, c := range [...]struct {
		applies       bool
		winner, loser federation.Setting
		effect        string
	}{
		{r.Active != nil && len(without(merged.Near, service)) > 0, federation.SettingOrder, federation.SettingNear, "the active cluster serves wherever the others run"},
		{r.Active != nil && merged.HoldAfter > 0, federation.SettingOrder, federation.SettingFailback, "an active cluster never fails over"},
		{http.Timeout > 0 && http.PerTryTimeout > http.Timeout, federation.SettingTimeout, federation.SettingPerTryTimeout, "the timeout ends a request first"},
		{http.Timeout > 0 && http.EffectiveRetries().Backoff >= http.Timeout, federation.SettingTimeout, federation.SettingRetries, "no retry begins in time"},
		{spill.Floor > cmp.Or(spill.Threshold, DefaultSpill.Threshold), federation.SettingFloor, federation.SettingThreshold, "a cluster loses all new calls before it would spill"},
	} {
		if !c.applies {
			continue
		}
		winner, loser, name := r.From(c.winner), r.source(c.loser), string(c.winner)
		if c.winner == federation.SettingOrder {
			name = "active"
		}
		if winner != nil && loser != nil && winner != loser && (winner.ID == p || loser.ID == p) {
			out = append(out, fmt.Sprintf("for %s, %s of %s overrides %s of %s, because %s: set or reset %[4]s for that service", service, name, winner.ID, c.loser, loser.ID, c.effect))
		}
	}
	return out
}

// Overtaken returns policies in which those that p has overtaken have p's active cluster, so that a promotion in one of several
// copies is no conflict for that copy.
func Overtaken(p *federation.Policy, policies []*federation.Policy) []*federation.Policy {
	out := slices.Clone(policies)
	for i, o := range out {
		if o.Active.IsSet() && p.Active.Supersedes(o.Active) && slices.Equal(o.Targets, p.Targets) {
			out[i] = new(*o)
			out[i].Active = p.Active
		}
	}
	return out
}
