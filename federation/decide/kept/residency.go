package kept

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// keptResidency is a copy that binds.
type keptResidency struct {
	federation.ResidencyCopy
	// deleted says that its policy has gone, and that the policy's origin knows why.
	deleted bool
}

// onExport says whether a rule is from an export's annotations.
func onExport(c *federation.ResidencyCopy) bool { return strings.Contains(c.Source.Name, "/") }

func residencyDigest(c *federation.ResidencyCopy) uint64 {
	return digestOf(fmt.Appendf(nil, "%s %d %q", c.Source, c.Order, c.Residency.Words()))
}

func sameRule(a, b *federation.ResidencyCopy) bool {
	return a.Source == b.Source && a.Order == b.Order && !a.Residency.Tighter(b.Residency) && !b.Residency.Tighter(a.Residency)
}

// Residencies returns the kept residency rules that bind the service.
func (s *Service) Residencies() (out []federation.ResidencyCopy) {
	for _, c := range s.residencies() {
		out = append(out, c.ResidencyCopy)
	}
	return out
}

// residencies is sorted, and has each rule once.
func (s *Service) residencies() (out []keptResidency) {
	for _, stored := range s.copies() {
		c, binds := s.judge(stored)
		if !binds || s.revokes(federation.KeptResidencyOf(c.Source.Origin, s.Name), func() uint64 { return residencyDigest(&c.ResidencyCopy) }) {
			continue
		}
		if at := slices.IndexFunc(out, func(o keptResidency) bool { return sameRule(&o.ResidencyCopy, &c.ResidencyCopy) }); at >= 0 {
			out[at].Retired = out[at].Retired || c.Retired
		} else {
			out = append(out, c)
		}
	}
	slices.SortFunc(out, func(a, b keptResidency) int {
		return cmp.Or(cmp.Compare(a.Order, b.Order), cmp.Compare(residencyDigest(&a.ResidencyCopy), residencyDigest(&b.ResidencyCopy)))
	})
	return out
}

// copies lists those of all clusters. A copy of labels only stands for one of each policy that selects by them.
func (s *Service) copies() (out []federation.ResidencyCopy) {
	for i := range s.Shared {
		out = append(out, s.Shared[i].Residencies...)
	}
	for i := range s.Exports {
		for _, c := range s.Exports[i].Kept {
			if !c.LabelsOnly() {
				continue
			}
			labelled := []federation.Export{{Labels: c.Labels}}
			for _, p := range s.Policies.confining(s.Name.Namespace) {
				if p.Scope == federation.ScopeLabels && routing.Confines(p, s.Name, labelled) {
					one := s.copyOf(p.ID, p.Order, p.Residency)
					one.Labels, one.Labelled, one.LabelledOrder = p.Labels, c.Labelled, c.LabelledOrder
					out = append(out, one)
				}
			}
		}
	}
	return out
}

func (s *Service) copyOf(source federation.PolicyID, order uint64, r federation.Residency) federation.ResidencyCopy {
	return federation.ResidencyCopy{Source: source, Order: order, Residency: r, Restored: s.Members[source.Origin].Restored}
}

// export returns a cluster's export, or nil.
func (s *Service) export(cluster federation.ClusterName) *federation.Export {
	for i := range s.Exports {
		if s.Exports[i].Cluster == cluster {
			return &s.Exports[i]
		}
	}
	return nil
}

// judge says whether a copy binds, and how it has to be kept.
func (s *Service) judge(c federation.ResidencyCopy) (_ keptResidency, binds bool) {
	origin, member := s.Members[c.Source.Origin]
	restored := origin.Restored != "" && origin.Restored != c.Restored
	if onExport(&c) {
		e := s.export(c.Source.Origin)
		speaks := e != nil && (e.Order == c.Order || e.Residency.Asks())
		return keptResidency{ResidencyCopy: c}, !speaks || restored && c.Residency.Tighter(e.Residency)
	}
	if slices.ContainsFunc(s.Revoked, func(r federation.Revocation) bool { return r.ID() == c.Source && r.Order == c.Order }) {
		return keptResidency{}, false
	}
	p := s.Policies.find(c.Source)
	confines := p != nil && routing.Confines(p, s.Name, s.Exports)
	lostLabels := p != nil && !confines && s.lostItsLabels(&c, p)
	switch {
	case p == nil:
	case (restored || p.Order == c.Order && !s.remembers(p, &c)) && (!confines && !lostLabels || c.Residency.Tighter(p.Residency)):
		return keptResidency{ResidencyCopy: c}, true
	case lostLabels:
		c.Order, c.Residency, c.Restored, c.Retired = p.Order, p.Residency, origin.Restored, false
		return keptResidency{ResidencyCopy: c}, true
	case confines || p.Order == c.Order:
		return keptResidency{}, false
	}
	deletion, decided := deletionOf(s.SharedBy(c.Source.Origin), &c)
	if deletion.Lifted || s.replaced(&c) || !restored && c.Source == federation.DefaultsOf(c.Source.Origin) {
		return keptResidency{}, false
	}
	c.Retired = c.Retired || decided || !member
	if !c.Retired && s.corrected(&c) {
		return keptResidency{}, false
	}
	return keptResidency{ResidencyCopy: c, deleted: !restored}, true
}

// corrected says whether a copy is from a refused spec, and the store has accepted a later spec of that policy.
func (s *Service) corrected(c *federation.ResidencyCopy) bool {
	id, unaccepted := c.Source.Unaccepted()
	if !unaccepted || c.Generation == 0 {
		return false
	}
	accepted := s.Policies.find(id)
	return accepted != nil && accepted.Observed > c.Generation
}

// lostItsLabels says whether a policy still has a copy's selector, and the export that had those labels has gone.
func (s *Service) lostItsLabels(c *federation.ResidencyCopy, p *federation.Policy) bool {
	if c.Labelled == "" || p.Scope != federation.ScopeLabels || !p.Residency.Asks() || !maps.Equal(p.Labels, c.Labels) {
		return false
	}
	e := s.export(c.Labelled)
	return e == nil || e.Order != c.LabelledOrder
}

// remembers says whether a policy has had a copy's rule. One from an old snapshot of the store has not.
func (s *Service) remembers(p *federation.Policy, c *federation.ResidencyCopy) bool {
	labelled := []federation.Export{{Labels: c.Labels}}
	had := func(v federation.PolicyVersion) bool {
		return !c.Residency.Tighter(v.Residency) && routing.Confines(&federation.Policy{ID: p.ID, PolicyVersion: v}, s.Name, labelled)
	}
	return had(p.PolicyVersion) || slices.ContainsFunc(p.History, had)
}

// replaced says whether another policy of a copy's origin binds the service at least as tightly.
func (s *Service) replaced(c *federation.ResidencyCopy) bool {
	return slices.ContainsFunc(s.Policies.confining(s.Name.Namespace), func(p *federation.Policy) bool {
		return p.ID.Origin == c.Source.Origin && !c.Residency.Tighter(p.Residency) && routing.Confines(p, s.Name, s.Exports)
	})
}

// deletionOf returns what a cluster has decided about the policy of a copy, which has to be its own.
func deletionOf(word *access.Shared, c *federation.ResidencyCopy) (access.Deletion, bool) {
	for _, d := range word.Deletions {
		if d.Name == c.Source.Name && d.Order == c.Order {
			return d, true
		}
	}
	return access.Deletion{}, false
}

// nextResidencies sets the fields of next that are about residency.
func (s *Service) nextResidencies(l *Local, was, next *access.Shared) {
	binding := s.residencies()
	for _, c := range s.copies() {
		if d, decided := deletionOf(was, &c); decided && c.Source.Origin == l.Cluster && !slices.Contains(next.Deletions, d) {
			next.Deletions = append(next.Deletions, d)
		}
	}
	for _, c := range binding {
		if _, decided := deletionOf(next, &c.ResidencyCopy); decided || !c.deleted || c.Retired || c.Source.Origin != l.Cluster {
			continue
		}
		accident, delay := !exportStays(l, was) || l.RoutingKindGone || slices.Contains(l.Swept, c.Order), l.Delay
		if next.Export == "" {
			delay = MinDelay
		}
		if accident || l.Waited >= delay {
			next.Deletions = append(next.Deletions, access.Deletion{Name: c.Source.Name, Order: c.Order, Lifted: !accident})
		}
	}
	slices.SortFunc(next.Deletions, func(a, b access.Deletion) int { return cmp.Compare(a.Order, b.Order) })
	if !s.copying(l, len(was.Residencies) > 0) {
		return
	}
	current := s.current(l)
	for _, c := range binding {
		if !slices.ContainsFunc(current, func(o federation.ResidencyCopy) bool { return sameRule(&o, &c.ResidencyCopy) }) {
			next.Residencies = append(next.Residencies, c.ResidencyCopy)
		}
	}
	next.Residencies = append(next.Residencies, current...)
	next.Residencies = next.Residencies[:min(len(next.Residencies), federation.MaxResidencyCopies)]
}

// current returns a copy of each rule that binds the service by its source.
func (s *Service) current(l *Local) (out []federation.ResidencyCopy) {
	for _, p := range l.Routing {
		if !routing.Confines(p, s.Name, s.Exports) {
			continue
		}
		c := s.copyOf(p.ID, p.Order, p.Residency)
		if _, unaccepted := p.ID.Unaccepted(); unaccepted {
			c.Generation = p.Observed
		}
		for i := 0; p.Scope == federation.ScopeLabels && len(p.Labels) > 0 && c.Labelled == "" && i < len(s.Exports); i++ {
			if routing.Confines(p, s.Name, s.Exports[i:i+1]) {
				c.Labels, c.Labelled, c.LabelledOrder = p.Labels, s.Exports[i].Cluster, s.Exports[i].Order
			}
		}
		out = append(out, c)
	}
	for i := range s.Exports {
		if e := &s.Exports[i]; e.Residency.Asks() {
			out = append(out, s.copyOf(federation.ResidencyOf(e.Cluster, s.Name), e.Order, e.Residency))
		}
	}
	return out
}
