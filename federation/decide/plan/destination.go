package plan

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Destination is a cluster that would gain calls.
type Destination struct {
	federation.Judgement
	// Load is the part of its capacity that would be in use; 0 is unknown.
	Load float64
	// Blind says that its operator cannot read its API server.
	Blind bool `json:",omitempty"`
}

// Warning says why the destination may not do; "" if it is proved, large enough and not blind.
func (d Destination) Warning() string { return destination.Destination(d).Warning() }

// moves gathers where one port's callers would go.
type moves struct {
	callers  []routing.Reroute
	to, from []federation.ClusterName
	// unhealthy lists the destinations that fail their health check. fromFails is true if routing knows that a source cluster is failing.
	unhealthy []federation.ClusterName
	fromFails bool
}

// failingPart is the share of failing streams or checked pods, in thousandths, at which a move away from a cluster is an escape: a move
// that destination checks never delay or refuse.
const failingPart = 500

func (m *moves) add(caller federation.ClusterName, before, after routing.Decision) {
	r := routing.Reroute{Cluster: caller, Before: routing.Shares{}, After: routing.Shares{}}
	winner, _ := after.Winner()
	for _, c := range after.Candidates {
		was := before.Candidates[slices.IndexFunc(before.Candidates, func(b routing.Candidate) bool { return b.Cluster == c.Cluster })]
		r.Before[c.Cluster], r.After[c.Cluster] = was.Share, c.Share
		// A cluster that fails its health check gets no share, but a change that puts it first is still a move towards it.
		unhealthy := c.Rank()&routing.RankFailing != 0
		preferred := unhealthy && c.Tier < min(was.Tier, winner.Tier)
		switch {
		case c.Share > was.Share || preferred:
			if m.to = append(m.to, c.Cluster); unhealthy {
				m.unhealthy = append(m.unhealthy, c.Cluster)
			}
		case c.Share < was.Share:
			m.from = append(m.from, c.Cluster)
			m.fromFails = m.fromFails || !was.Rank().Works() || max(was.Errors.PerMille, was.Failing.PerMille) >= failingPart
		}
	}
	for _, shares := range []routing.Shares{r.Before, r.After} {
		maps.DeleteFunc(shares, func(_ federation.ClusterName, share uint16) bool { return share == 0 })
	}
	m.callers = append(m.callers, r)
}

func (p Plan) assessments() []destination.Assessment {
	out := make([]destination.Assessment, len(p.Services))
	for i := range p.Services {
		out[i].Escape = p.Services[i].Escape
		for _, d := range p.Services[i].Destinations {
			out[i].Destinations = append(out[i].Destinations, destination.Destination(d))
		}
	}
	return out
}

// guarded returns the ports whose move may be delayed or refused: those that are not escaping a failing cluster.
func (p Plan) guarded() []Service {
	if destination.Escapes(p.assessments()) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.Services), func(s Service) bool { return len(s.Destinations) == 0 || s.Escape })
}

func (d Destination) fails() bool { return d.State == federation.DestinationFailed }

// Look is what to check before the change is made. Ports with a failed destination come first, and then the busiest.
func (p Plan) Look() federation.Look {
	urgency := func(s Service) float64 {
		if slices.ContainsFunc(s.Destinations, Destination.fails) {
			return math.Inf(1)
		}
		return s.Rate
	}
	return lookAt(slices.SortedStableFunc(slices.Values(p.guarded()), func(a, b Service) int { return cmp.Compare(urgency(b), urgency(a)) }))
}

// LookAgain returns what to check before a refused change is retried: only the ports with a failed destination.
func (p Plan) LookAgain() federation.Look {
	return lookAt(slices.DeleteFunc(p.guarded(), func(s Service) bool { return !slices.ContainsFunc(s.Destinations, Destination.fails) }))
}

func lookAt(services []Service) (look federation.Look) {
	for _, s := range services {
		if s.Port.Protocol == federation.UDP {
			continue
		}
		look.Ports, look.Clusters = append(look.Ports, s.Port), append(look.Clusters, s.Sources...)
		for _, d := range s.Destinations {
			look.Clusters = append(look.Clusters, d.Cluster)
		}
	}
	look.Clusters = slices.Compact(slices.Sorted(slices.Values(look.Clusters)))
	return look
}

// Decide says whether the change may begin, as a move of that kind. looking says that its Look is still under way.
func (p Plan) Decide(kind federation.MoveKind, looking bool) federation.MoveDecision {
	return destination.Decide(destination.Move{
		Kind: kind, Looking: looking, Stranded: p.stranded(), Notes: slices.Concat(p.Misspelled, p.Stays), Ports: p.assessments(),
	})
}

// FailedDestinations describes the failing destinations that should block the change, or returns "" if there are none.
func (p Plan) FailedDestinations() string {
	if d := p.Decide(federation.MoveWave, false); d.Action == federation.MoveRefuse {
		return d.Why
	}
	return ""
}

// Warning names misspelled services, those that stay, and the destinations that fail, are too small or are unproved, in this
// order; "" is none.
func (p Plan) Warning() string { return p.Decide(federation.MoveFailover, false).Why }

// stranded describes a zone or a service that would be left with nothing but last resorts; "" is none.
func (p Plan) stranded() string {
	if why := cmp.Or(p.ZoneObstacle(), p.DrainsActive(), p.HeldHomes()); why != "" {
		return why
	}
	if why := p.FailingHomes(); why != "" {
		return why + ", and would have no eligible endpoints until you repair those pods"
	}
	if why := p.CutOffHomes(); why != "" {
		return why
	}
	homeless := p.Homeless()
	if len(homeless) == 0 {
		return ""
	}
	var names []string
	for _, service := range homeless[:min(len(homeless), 10)] {
		names = append(names, service.String())
	}
	return fmt.Sprintf("it would leave %d services with no eligible endpoints, such as %s", len(homeless), strings.Join(names, ", "))
}
