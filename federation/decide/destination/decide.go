package destination

import (
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Move is all that is known of a change that would send calls to other clusters.
type Move struct {
	Kind federation.MoveKind
	// Looking says that checks of the destinations are under way.
	Looking bool
	// Stranded describes a service that would have no cluster left. Notes are further warnings, which come first.
	Stranded string
	Notes    []string
	Ports    []Assessment
}

// Assessment is the evidence on one port of a move.
type Assessment struct {
	Destinations []Destination
	// Escape says that the calls leave a cluster that fails them.
	Escape bool
}

// Destination is a cluster that would gain calls.
type Destination struct {
	federation.Judgement
	// Load is the part of its capacity that would be in use; 0 is unknown.
	Load float64
	// Blind says that its operator cannot read its API server.
	Blind bool
}

// Warning says why the destination may not do; "" if it is proved, large enough and not blind.
func (d Destination) Warning() string {
	switch {
	case d.Load > 1 && d.State != federation.DestinationFailed:
		return fmt.Sprintf("%s would need %.0f%% of the capacity of %s", d.Service, 100*d.Load, d.Cluster)
	case d.Blind && d.State != federation.DestinationFailed:
		return fmt.Sprintf("the operator of %s cannot read its API server, so the pods of %s that it lists may have gone", d.Cluster, d.Service)
	case d.State == federation.DestinationProved:
		return ""
	}
	return d.String()
}

// Decide is the one rule for moves.
func Decide(m Move) federation.MoveDecision {
	if m.Looking && m.Kind != federation.MoveFailover {
		return federation.MoveDecision{Action: federation.MoveWait, Why: "the clusters that would gain calls are being checked"}
	}
	var out federation.MoveDecision
	var refusals, failed, small, unproved []string
	guarded := m.Kind != federation.MoveFailover && !Escapes(m.Ports)
	for _, p := range m.Ports {
		for _, d := range p.Destinations {
			switch text := d.Warning(); {
			case d.State == federation.DestinationFailed:
				if out.Failed, failed = append(out.Failed, d.Judgement), append(failed, text); guarded && !p.Escape {
					refusals = append(refusals, text)
				}
			case d.Load > 1:
				small = append(small, text)
			case text != "" && m.Kind != federation.MovePromotion: // its dials can prove nothing
				unproved = append(unproved, text)
			}
		}
	}
	switch warnings := slices.Concat(m.Notes, failed, small, unproved); {
	case m.Stranded != "" && m.Kind == federation.MoveDrain:
		out.Action, out.Why, out.Stranded = federation.MoveRefuse, m.Stranded, true
	case len(refusals) > 0:
		out.Action, out.Why = federation.MoveRefuse, firstFew(refusals)
	case len(warnings) > 0:
		out.Action, out.Why = federation.MoveWarn, firstFew(warnings)
	default:
		out.Action = federation.MoveProceed
	}
	return out
}

// Escapes says whether at least half of the moving ports leave a failing cluster. The whole source is then taken to fail.
func Escapes(ports []Assessment) bool {
	moving, escaping := 0, 0
	for _, p := range ports {
		if len(p.Destinations) == 0 {
			continue
		}
		if moving++; p.Escape {
			escaping++
		}
	}
	return 2*escaping >= moving
}

func firstFew(texts []string) string { return federation.Abridge(texts, "; ", 3) }
