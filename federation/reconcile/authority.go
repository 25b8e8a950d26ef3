package reconcile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/internal/fence"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// Authority says who the authors are, where the members are, and what the authors have signed. s has the
// admissions in force. The policies come with the version that is in force here, in the order of the result's.
func (s *Spec) Authority(st *policystore.State) (explain.Authority, []federation.Policy) {
	out := explain.Authority{
		Cluster: string(s.Cluster), Overrides: s.overridesCharter(), Obstacle: s.AmendObstacle(),
		Charter: explain.Charter{Sequence: s.Charter.Sequence, Authors: names(s.Charter.Authors), Voters: names(s.Charter.Voters)},
		Authors: names(s.Authors), Members: []explain.AuthorityMember{}, Values: []explain.AuthoredValue{},
	}
	for _, c := range slices.Sorted(maps.Keys(st.Members)) {
		presence, present := st.Presence[c]
		out.Members = append(out.Members, explain.AuthorityMember{
			Name: string(c), Author: s.MayAuthor(c), Region: string(s.Locations[c].Region), Jurisdiction: string(s.Locations[c].Jurisdiction),
			RegisteredRegion: string(st.Members[c].Region), Away: !present,
			Pending: present && presence.Applied < st.CharterRevision,
		})
	}
	var policies []federation.Policy
	for _, p := range s.admitted(s.policiesOf(st)) {
		h := held(p, nil, *st, federation.Member{Name: s.Cluster, Region: s.Region})
		if h.Holds {
			p = h.InForce()
		}
		policies, out.Values = append(policies, *p), append(out.Values, policyValue(p))
	}
	notePromotions(out.Values, policies, st)
	noteConflicts(out.Values, policies, st)
	for _, r := range s.exportRulesOf(st) {
		if s.MayAuthor(r.Signer()) {
			out.Values = append(out.Values, rulesValue(r))
		}
	}
	for _, d := range st.Drains {
		if s.MayAuthor(d.ID.Origin) && !s.revokes(d.ID, 0) {
			v := explain.AuthoredValue{Kind: explain.KindDrain, Origin: string(d.ID.Origin), Name: d.ID.Name, Says: fmt.Sprintf("%s, by %q", d.Place(), d.By)}
			v.Drain = &explain.DrainTarget{Region: string(d.Region), Cluster: string(d.Cluster), Zone: string(d.Zone)}
			if d.Service != (federation.ServiceName{}) {
				v.Drain.Service = d.Service.String()
			}
			out.Values = append(out.Values, v)
		}
	}
	return out, policies
}

// notePromotions adds to the values of policies what follows from other policies, exports and members.
func notePromotions(values []explain.AuthoredValue, policies []federation.Policy, st *policystore.State) {
	last := map[federation.ServiceName]uint32{}
	for _, p := range policies {
		for i := 0; p.Active.IsSet() && i < len(p.Targets); i++ {
			last[p.Targets[i]] = max(last[p.Targets[i]], p.Active.Promotion, fence.Stated(st.Exports[p.Targets[i]]))
		}
	}
	for at, p := range policies {
		for i := 0; p.Active.IsSet() && i < len(p.Targets); i++ {
			values[at].LastPromotion, values[at].Replaced = max(values[at].LastPromotion, last[p.Targets[i]]), p.Replaced(st.Members)
			if !slices.ContainsFunc(policies, func(o federation.Policy) bool { return !o.Active.IsSet() && o.Places(p.Targets[i]) }) {
				for _, c := range federation.Rivals(p.Active.Cluster, st.Exports[p.Targets[i]]) {
					values[at].Rivals = append(values[at].Rivals, string(c))
				}
			}
			for _, e := range st.Exports[p.Targets[i]] {
				checked := e.Properties != nil && (e.Properties.CheckPort != 0 || e.Properties.HasPrimaryCheck)
				if !checked && !slices.Contains(values[at].Unchecked, string(e.Cluster)) {
					values[at].Unchecked = append(values[at].Unchecked, string(e.Cluster))
				}
			}
		}
	}
}

func (s *Spec) overridesCharter() bool {
	moved := func(p federation.Placement) bool {
		return s.Incarnation(p.Cluster) == p.Incarnation && s.Locations[p.Cluster] != p.Location()
	}
	return len(s.Charter.Authors) > 0 && !slices.Equal(sortedSet(s.Authors), s.Charter.Authors) || slices.ContainsFunc(s.Charter.Placements, moved)
}

func names(clusters []federation.ClusterName) []string {
	out := make([]string, len(clusters))
	for i, c := range clusters {
		out[i] = string(c)
	}
	return out
}

func policyValue(p *federation.Policy) explain.AuthoredValue {
	v := explain.AuthoredValue{
		Kind: explain.KindPolicy, Origin: string(p.ID.Origin), Namespace: p.ID.Namespace, Name: p.ID.Name, Order: p.Order, Heir: string(p.Heir),
		Says: strings.Join(p.Words(), "; "), Residency: strings.Join(p.Residency.Words(), "; "),
	}
	if p.Active.IsSet() {
		v.Active, v.Paused, v.Targets = string(p.Active.Cluster), p.Active.Paused, p.ReachWords()
		v.Promotion, v.Halted, v.Unnumbered = p.Active.Promotion, p.Active.Halted, p.Active.Unnumbered
		_, v.KeptFence = p.ID.KeptFence()
	}
	if p.ID == federation.DefaultsOf(p.ID.Origin) {
		v.Kind = explain.KindDefaults
	}
	return v
}

func rulesValue(r federation.ExportRules) explain.AuthoredValue {
	id := federation.ExportRulesOf(r.Author)
	return explain.AuthoredValue{
		Kind: explain.KindExporters, Origin: string(id.Origin), Namespace: id.Namespace, Name: id.Name, Heir: string(r.Heir),
		Says: fmt.Sprintf("who may export in %d namespaces", len(r.Rules)),
	}
}

// Describe lists an estate for a person.
func Describe(e policystore.Estate) (values []explain.AuthoredValue, admitted []string) {
	for i := range e.Policies {
		values = append(values, policyValue(&e.Policies[i]))
	}
	for _, r := range e.ExportRules {
		values = append(values, rulesValue(r))
	}
	for _, a := range e.Admissions {
		admitted = append(admitted, string(a.Cluster))
	}
	slices.Sort(admitted)
	return values, admitted
}
