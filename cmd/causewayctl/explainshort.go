package main

import (
	"io"
	"slices"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// explainShort prints each port's state, cause and next step, and a table of its clusters. explainTable prints everything.
func explainShort(w io.Writer, services []explain.Service) {
	for i := range services {
		s := &services[i]
		if i > 0 {
			say(w, "")
		}
		if !explainOpening(w, s) {
			continue
		}
		if s.Late != nil && !s.Tells(explain.DetailLate) {
			say(w, "Late: %s", s.Late)
		}
		say(w, "Ordered by %s", withEntry(s.Rule, s.Entry))
		if slices.ContainsFunc(s.Candidates, func(c explain.Candidate) bool { return c.Behind }) {
			say(w, "%s", s.Follows)
		}
		if s.HTTP != nil && s.HTTP.NoEffect != "" {
			say(w, "WARNING: spec.http has no effect: %s", s.HTTP.NoEffect)
		}
		explainRulesText(w, *s)
		ignoredText(w, s.IgnoredExports)
		say(w, "\nCLUSTER\tREGION\tIN\tTIER\tSHARE\tWANTED\tWHY\tREADY\tERRORS\tRTT")
		for j := range s.Candidates {
			c := &s.Candidates[j]
			say(w, "%s\t%s\t%s\t%s", candidateCells(c), ready(*c), errorsText(*c), rtt(c.RTTMS))
		}
	}
	say(w, "\nAdd --verbose for what callers got, the settings in force and the result of each routing rule.")
}

// explainOpening prints what both forms of explain begin with. It returns false for a port that has no route to show.
func explainOpening(w io.Writer, s *explain.Service) (routed bool) {
	if d := s.Diagnosis; d != nil {
		if say(w, "%s", d.Finding); d.Next != "" {
			say(w, "Next step: %s", d.Next)
		}
		say(w, "")
	}
	if s.AccessDenied {
		explainDeniedText(w, *s)
		inheritedAccessText(w, s.InheritedAccess)
		ignoredText(w, s.IgnoredExports)
		return false
	}
	say(w, "%s:%s from %s goes to %s%s", s.Service, portText(s.Port, s.Protocol), s.From, goesText(*s), movesText(*s))
	for i := range s.Candidates {
		c := &s.Candidates[i]
		if c.Held {
			say(w, "%s", heldText(s.Service, c.Cluster))
		}
		if c.Degraded != nil {
			say(w, "Degraded in %s: %s", c.Cluster, s.DegradedText(*c))
		}
	}
	if s.Burn != nil && !s.Tells(explain.DetailBudgetBurns) {
		say(w, "The error budget burns: %s", s.Burn)
	}
	return true
}
