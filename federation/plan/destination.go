package plan

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// Destination is a cluster that would gain calls.
type Destination struct {
	federation.Judgement
	// Load is the part of its capacity that would be in use; 0 is unknown.
	Load float64
}

// Warning says why the destination may not do; "" if it is proved and large enough.
func (d Destination) Warning() string {
	switch {
	case d.Load > 1 && d.State != federation.DestinationFailed:
		return fmt.Sprintf("%s would need %.0f%% of the capacity of %s", d.Service, 100*d.Load, d.Cluster)
	case d.State == federation.DestinationProved:
		return ""
	}
	return d.String()
}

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

// judge fills in a service's destinations.
func (a atlas) judge(s *Service, m *moves) {
	s.Sources, s.Escape = slices.Compact(slices.Sorted(slices.Values(m.from))), m.fromFails
	sourceFailsCheck := false
	for _, from := range s.Sources {
		j := a.evidence.Judge(s.Port, from)
		checked, _ := a.evidence.Checked(s.Port, from)
		s.Escape = s.Escape || j.Live && j.State == federation.DestinationFailed
		sourceFailsCheck = sourceFailsCheck || checked.Failure != ""
	}
	for _, rates := range a.Rates {
		s.Rate += rates.Ports[s.Port]
	}
	loads := map[federation.ClusterName]float64{}
	for _, b := range a.others.Burdens(s.Port, m.callers) {
		loads[b.Cluster] = b.After
	}
	for _, to := range slices.Compact(slices.Sorted(slices.Values(m.to))) {
		j := a.evidence.Judge(s.Port, to)
		if slices.Contains(m.unhealthy, to) {
			j = federation.Judgement{Service: s.Port, Cluster: to, State: federation.DestinationFailed, Cause: "all its pods fail the health check", Evidence: federation.EvidenceChecks}
		}
		if j.State == federation.DestinationFailed && j.Evidence != federation.EvidenceCalls && sourceFailsCheck {
			j.State, j.Cause = federation.DestinationUnknown, j.Cause+", but the present cluster fails its checks too"
		}
		s.Destinations = append(s.Destinations, Destination{j, loads[to]})
	}
}

// guarded returns the ports whose move may be delayed or refused: those that are not escaping a failing cluster. It returns nil if at least
// half of the moving ports are escaping, because the whole source is then failing.
func (p Plan) guarded() []Service {
	moving := slices.DeleteFunc(slices.Clone(p.Services), func(s Service) bool { return len(s.Destinations) == 0 })
	all := len(moving)
	if guarded := slices.DeleteFunc(moving, func(s Service) bool { return s.Escape }); 2*len(guarded) > all {
		return guarded
	}
	return nil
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
		if s.Port.Protocol == federation.UDP || len(look.Ports) == federation.MaxLookPorts {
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

// FailedDestinations describes the failing destinations that should block the change, or returns "" if there are none.
func (p Plan) FailedDestinations() string {
	var failed []string
	for _, s := range p.guarded() {
		for _, d := range s.Destinations {
			if d.fails() {
				failed = append(failed, d.String())
			}
		}
	}
	return firstFew(failed)
}

// Warning names misspelled services, and the destinations that fail, are too small or are unproved, in this order; "" is none.
func (p Plan) Warning() string {
	var failed, small, unproved []string
	for _, s := range p.Services {
		for _, d := range s.Destinations {
			switch text := d.Warning(); {
			case d.fails():
				failed = append(failed, text)
			case d.Load > 1:
				small = append(small, text)
			case text != "":
				unproved = append(unproved, text)
			}
		}
	}
	return firstFew(slices.Concat(p.Misspelled, failed, small, unproved))
}

func firstFew(texts []string) string {
	const shown = 3
	if len(texts) > shown {
		return fmt.Sprintf("%s; and %d more", strings.Join(texts[:shown], "; "), len(texts)-shown)
	}
	return strings.Join(texts, "; ")
}
