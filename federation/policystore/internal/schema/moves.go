package schema

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/causeway-mesh/causeway/federation"
)

// boundedMoves is a copy of a report with its lists and texts cut to their limits.
func boundedMoves(m federation.MoveReport) federation.MoveReport {
	if len(m.Remainders) > federation.MaxMoveNotes { // a drain that is left out would seem empty
		m.DrainsAt = 0
	}
	finding := func(f *federation.Finding) {
		f.Failure, f.Check, f.After = printable(f.Failure), printable(f.Check), federation.FindingIDs(short(string(f.After)))
		f.Evidence = cmp.Or(known(f.Evidence, federation.EvidenceCalls, federation.EvidenceChecks), federation.EvidenceConnections)
	}
	m.Looks = first(m.Looks, federation.MaxLooks, func(l *federation.Look) {
		l.ID, l.Ports = short(l.ID), l.Ports[:min(len(l.Ports), federation.MaxLookPorts)]
	})
	m.Looked = m.Looked[:min(len(m.Looked), federation.MaxLooks)]
	m.Checks, m.Calls = first(m.Checks, federation.MaxLookPorts, finding), first(m.Calls, federation.MaxMoveNotes, finding)
	m.Pods = first(m.Pods, federation.MaxLookPorts, func(p *federation.PortPods) { p.Pods = federation.PodSample(short(string(p.Pods))) })
	m.Remainders = first(m.Remainders, federation.MaxMoveNotes, func(r *federation.DrainRemainder) { r.Left = printable(r.Left) })
	m.Holds = first(m.Holds, federation.MaxHolds, func(g *federation.HoldGroup) { g.Cause = printable(g.Cause) })
	m.Ended = first(m.Ended, federation.MaxHolds, func(g *federation.HoldGroup) { g.Cause = "" })
	return m
}

// first copies up to limit items, and lets bound change each.
func first[T federation.Look | federation.Finding | federation.PortPods | federation.DrainRemainder | federation.HoldGroup](all []T, limit int, bound func(*T)) []T {
	out := slices.Clone(all[:min(len(all), limit)])
	for i := range out {
		bound(&out[i])
	}
	return out
}

// printable truncates text and replaces control characters with spaces, because the text is shown in terminals.
func printable(text string) string {
	return strings.Join(strings.FieldsFunc(short(text), unicode.IsControl), " ")
}

// shorten drops some entries from a report that is still too large after boundedMoves, holds last. It returns false if it can drop nothing
// more. Readers treat missing entries as unknown.
func shorten(m *federation.MoveReport) bool {
	switch {
	case len(m.Pods)+len(m.Checks)+len(m.Calls)+len(m.Looks) > 0:
		m.Pods, m.Checks, m.Calls, m.Looks = m.Pods[:len(m.Pods)/2], m.Checks[:len(m.Checks)/2], m.Calls[:len(m.Calls)/2], m.Looks[:len(m.Looks)/2]
	case len(m.Ended) > 0:
		m.Ended = m.Ended[:len(m.Ended)/2]
	case len(m.Holds) > 1:
		m.Holds = m.Holds[:len(m.Holds)*9/10]
	case len(m.Holds) == 1 && len(m.Holds[0].Services) > 0:
		m.Holds[0].Services = m.Holds[0].Services[:len(m.Holds[0].Services)*9/10]
	default:
		return false
	}
	return true
}
