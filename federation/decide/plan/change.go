package plan

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/fence"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// MaxPolicies bounds the policies of one change, applied and deleted.
const MaxPolicies = 128

// Change is what an author is about to do in the cluster of World.Inputs.Self.
type Change struct {
	// Apply are policies as their controller would publish them. Order is not read: one
	// that is published keeps its place, others come last, in this order.
	Apply []federation.Policy
	// Delete are policies to be withdrawn.
	Delete []federation.PolicyID
	// Drain are drains that would be asked for.
	Drain []federation.Drain
	// Undrain are drains in force that will have ended by then.
	Undrain []federation.PolicyID
}

// validate says what makes a change meaningless as a whole.
func (c Change) validate(self federation.ClusterName) error {
	if n := len(c.Apply) + len(c.Delete) + len(c.Drain); n > MaxPolicies {
		return fmt.Errorf("%w: %d policies and drains, at most %d", ErrTooLarge, n, MaxPolicies)
	}
	for _, d := range c.Drain {
		if err := d.Validate(); err != nil {
			return err
		}
	}
	seen := map[federation.PolicyID]bool{}
	for _, id := range c.ids() {
		switch {
		case id.Origin != self:
			return fmt.Errorf("policy %s is not one of this cluster, %s", id, self)
		case seen[id]:
			return fmt.Errorf("policy %s is named twice", id)
		}
		seen[id] = true
	}
	return nil
}

func (c Change) ids() []federation.PolicyID {
	var out []federation.PolicyID
	for _, p := range c.Apply {
		out = append(out, p.ID)
	}
	return append(out, c.Delete...)
}

// Action is what becomes of a policy.
type Action string

// The actions.
const (
	Create    Action = "Create"
	Update    Action = "Update"
	Delete    Action = "Delete"
	Unchanged Action = "Unchanged" // as published, or not there to be deleted
	Refused   Action = "Refused"   // would not be accepted; what is published stays, and its residency rule is added
)

// Outcome is what becomes of one policy of a change.
type Outcome struct {
	Policy federation.PolicyID
	Action Action
	// Why says why it would not be accepted; empty otherwise. Unless Action is Refused, the rest of it would apply.
	Why string
	// Loses are its targets that an older policy gives other values, Overrides those
	// for which it overrides a newer one, both of the same scope. That the narrower scope decides
	// is no contest.
	Loses, Overrides []Contest
	// Unexported are its targets that no cluster exports.
	Unexported []federation.ServiceName
	// Unplaced names what its residency speaks of and where no cluster stands, in words.
	Unplaced string
	// Waves is how it would be rolled out; nil is everywhere at once.
	Waves []Wave
	// Ineffective says where its rules would do nothing.
	Ineffective []string
	// Releases are the holds that it would end, such as "shop/cart in us-east".
	Releases []string
}

// Contest is one target that two policies speak of.
type Contest struct {
	Target federation.ServiceName
	// Other is the policy on the other side, with its place in the order.
	Other federation.PolicyID
	Order uint64
	// Settings are those that the two disagree on; none if one is another cluster's copy of the other.
	Settings []federation.Setting
}

// draft is a change with its outcomes, ready to be laid over any cluster's policies.
type draft struct {
	outcomes []Outcome
	put      []*federation.Policy // with their places
	gone     map[federation.PolicyID]bool
	// drains are those in force before, and the new ones.
	drains []federation.Drain
	// services are those whose rules may differ, or that are drained.
	services map[federation.ServiceName]bool
	// callers are the only clusters that get the policies; nil is all.
	callers []federation.ClusterName
	// holds are those that the change does not release.
	holds federation.Holds
}

// settle decides what becomes of each policy of a change.
func (a atlas) settle(c Change) draft {
	d := draft{gone: map[federation.PolicyID]bool{}, services: map[federation.ServiceName]bool{}, drains: slices.Concat(a.Inputs.Drains, c.Drain)}
	d.drains = slices.DeleteFunc(d.drains, func(one federation.Drain) bool { return slices.Contains(c.Undrain, one.ID) })
	d.holds = a.Inputs.Holds
	d.touch(a.drained(c.Drain))
	var last uint64
	for _, p := range a.Published {
		last = max(last, p.Order)
	}
	for _, p := range c.Apply {
		old := find(a.Published, p.ID)
		if old != nil {
			p.KeepImplicit(&old.Rules)
		}
		a.fences().Place(&p)
		why, partial := a.fault(p, cmp.Or(old, &federation.Policy{}))
		d.withdrawResidency(a, p.ID)
		o := Outcome{Policy: p.ID, Why: why, Unexported: a.unexported(p), Unplaced: p.Residency.UnknownPlaces(a.Locations, maps.Values(a.Inputs.Members)), Waves: a.waves(p.Rollout)}
		switch {
		case why != "" && !partial:
			o.Action, o.Unexported, o.Unplaced, o.Waves = Refused, nil, "", nil
			if part := p.ResidencyPart(); part.PolicyVersion.Validate(part.ID) == nil && rollout.TightensResidency(cmp.Or(old, &federation.Policy{}).PolicyVersion, part.PolicyVersion) {
				last++
				part.Order, o.Why = last, why+"; its residency rule would apply all the same"
				d.lay(&part, nil)
				d.touch(a.reached(part.ID, part.PolicyVersion))
			}
		case old == nil:
			last++
			p.Order, o.Action = last, Create
			d.lay(&p, nil)
			d.touch(a.reached(p.ID, p.PolicyVersion))
		case p.Same(old.PolicyVersion) && reflect.DeepEqual(p.Rollout, old.Rollout):
			o.Action = Unchanged
		default: // another plan alone brings back a version that was taken back
			p.Order, o.Action = old.Order, Update
			d.lay(&p, old)
			d.keepFences(a, old, &p)
			d.touch(a.reached(p.ID, p.PolicyVersion))
			d.touch(a.reached(p.ID, append(old.History, old.PolicyVersion)...))
		}
		if old == nil && p.Active.IsSet() || old != nil && old.Active != p.Active {
			o.Waves = nil
		}
		if o.Action != Refused {
			o.Ineffective = routing.Ineffective(&p, maps.Values(a.Inputs.Members), a.Inputs.Exports)
			d.release(a, &p, &o)
		}
		d.outcomes = append(d.outcomes, o)
	}
	for _, id := range c.Delete {
		o := Outcome{Policy: id, Action: Unchanged}
		if d.withdrawResidency(a, id) {
			o.Action = Delete
		}
		if old := find(a.Published, id); old != nil {
			o.Action = Delete
			d.remove(old)
			d.keepFences(a, old, nil)
			d.release(a, old, &o)
			d.touch(a.reached(id, append(old.History, old.PolicyVersion)...))
		}
		d.outcomes = append(d.outcomes, o)
	}
	d.contest(a)
	return d
}

func (d *draft) lay(p *federation.Policy, old *federation.Policy) {
	if old != nil {
		d.remove(old)
	}
	d.put = append(d.put, p)
}

// withdrawResidency removes the residency rule of a policy's refused spec, and reports whether there is one.
func (d *draft) withdrawResidency(a atlas, id federation.PolicyID) bool {
	part := find(a.Published, federation.UnacceptedOf(id))
	if part != nil {
		d.remove(part)
		d.touch(a.reached(part.ID, part.PolicyVersion))
	}
	return part != nil
}

// keepFences lays the fences that outlive a policy's old version. next is nil for a deletion.
func (d *draft) keepFences(a atlas, old, next *federation.Policy) {
	for _, kept := range fence.Kept(old, next) {
		if has := find(a.Published, kept.ID); has == nil || !has.Active.Supersedes(kept.Active) {
			d.lay(&kept, has)
		}
	}
}

func (d *draft) remove(p *federation.Policy) {
	d.gone[p.ID] = true
}

func (d *draft) touch(targets []federation.ServiceName) {
	for _, t := range targets {
		d.services[t] = true
	}
}

// over lays the change over policies, which stay as they are.
func (d *draft) over(policies []*federation.Policy) []*federation.Policy {
	out := slices.DeleteFunc(slices.Clone(policies), func(p *federation.Policy) bool { return d.gone[p.ID] })
	out = append(out, d.put...)
	slices.SortStableFunc(out, func(a, b *federation.Policy) int { return cmp.Compare(a.Order, b.Order) })
	return out
}

// contest names for each applied policy what it loses and what it takes.
func (d *draft) contest(a atlas) {
	before, exports := a.Published, a.Inputs.Exports
	after := d.over(before)
	earlier, later := routing.NewOverlaps(before, exports), routing.NewOverlaps(after, exports)
	for i := range d.outcomes {
		o := &d.outcomes[i]
		p := find(after, o.Policy)
		if p == nil || o.Action == Refused || p.OnlyResidency() {
			continue
		}
		former, _ := earlier.Of(p)
		policies, reached := later.Of(p)
		for t, ruling := range routing.Rulings(p, policies, reached) {
			o.Ineffective = append(o.Ineffective, ruling.Clashes(t, p.ID)...)
			if c := ruling.Contest(p); c.Rival != nil {
				o.Loses = append(o.Loses, Contest{t, c.Rival.ID, c.Rival.Order, c.Lost})
			}
			for _, other := range policies {
				if other.Scope != p.Scope || other.Order <= p.Order || !routing.Speaks(other, t, exports[t]) {
					continue
				}
				if c := ruling.Contest(other); c.Rival == p && routing.Rule(former, t, exports[t]).Contest(other).Rival == nil {
					o.Overrides = append(o.Overrides, Contest{t, other.ID, other.Order, c.Lost})
				}
			}
		}
	}
}

func find(policies []*federation.Policy, id federation.PolicyID) *federation.Policy {
	for _, p := range policies {
		if p.ID == id {
			return p
		}
	}
	return nil
}

// fault says why a policy would not be accepted; empty is nothing. partial says that the rest of it would be published.
// old is the published version, which is zero for a new policy.
func (a atlas) fault(p federation.Policy, old *federation.Policy) (why string, partial bool) {
	if err := p.PolicyVersion.Validate(p.ID); err != nil {
		return err.Error(), false
	}
	known := a.regions()
	var faults []string
	for _, r := range p.NamedRegions() {
		if !slices.Contains(known, r) {
			faults = append(faults, fmt.Sprintf("region %q belongs to no member", r))
		}
	}
	inWaves := a.strangers(p.Rollout)
	if faults = append(faults, inWaves...); len(faults) == 0 {
		why = a.clusterFault(&p)
	} else {
		why = fmt.Sprintf("%s; known: %s", strings.Join(faults, ", "), join(known))
	}
	if why == "" || len(inWaves) > 0 || p.Active.IsSet() || p.OrderWaits(&old.Rules, maps.Values(a.Inputs.Members)) {
		return why, false
	}
	return why + "; the rest of the policy would apply", true
}

// clusterFault is fault for the clusters that a policy names.
func (a atlas) clusterFault(p *federation.Policy) string {
	if old := find(a.Published, p.ID); old != nil && old.Same(p.PolicyVersion) {
		return ""
	}
	return a.fences().Refuse(p).Message
}

func (a atlas) fences() *fence.World {
	return &fence.World{
		Members: a.Inputs.Members, Exports: a.Inputs.Exports, Policies: a.Published, Locations: a.Locations,
		Away: func(c federation.ClusterName) bool { return a.Inputs.Verdicts[c].Kind == federation.ClusterDown },
		NoReadyPod: func(c federation.ClusterName, service federation.ServiceName) (none bool) {
			for port, record := range a.Inputs.Health[c] {
				if port.Service == service && routing.RankPods(c, record.HealthRecord, a.Inputs.Drains) < routing.RankOut {
					return false
				}
				none = none || port.Service == service
			}
			return none
		},
	}
}

// reached are the services that versions of a policy speak of: those that they name, and the
// exported ones that they reach otherwise.
func (a atlas) reached(id federation.PolicyID, versions ...federation.PolicyVersion) []federation.ServiceName {
	var out []federation.ServiceName
	for _, v := range versions {
		if v.Scope == federation.ScopeName {
			out = append(out, v.Targets...)
			continue
		}
		p := &federation.Policy{ID: id, PolicyVersion: v}
		for svc, exports := range a.Inputs.Exports {
			if routing.Speaks(p, svc, exports) {
				out = append(out, svc)
			}
		}
	}
	slices.SortFunc(out, federation.ServiceName.Compare)
	return slices.Compact(out)
}

// drained are the services that any of the drains covers somewhere.
func (a atlas) drained(drains []federation.Drain) []federation.ServiceName {
	var out []federation.ServiceName
	for svc, exports := range a.Inputs.Exports {
		if slices.ContainsFunc(exports, func(e federation.Export) bool {
			return slices.ContainsFunc(drains, func(d federation.Drain) bool { return d.Covers(a.Inputs.Members[e.Cluster], svc) }) ||
				a.Inputs.ReadyIn(&e, federation.DrainedZones(drains, e.Cluster)) > 0
		}) {
			out = append(out, svc)
		}
	}
	return out
}

// regions are those of the members, sorted.
func (a atlas) regions() []federation.Region {
	var out []federation.Region
	for _, m := range a.Inputs.Members {
		if m.Region != "" {
			out = append(out, m.Region)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func join(regions []federation.Region) string {
	var out []string
	for _, r := range regions {
		out = append(out, string(r))
	}
	return strings.Join(out, ", ")
}

func (a atlas) unexported(p federation.Policy) []federation.ServiceName {
	var out []federation.ServiceName
	for _, t := range p.Targets {
		if !a.carried[t] {
			out = append(out, t)
		}
	}
	return out
}
