package egress

import (
	"cmp"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// answerFloor is the least time for an answer, and again for the probes. Together they are an attempt's
// least timeout, so suspicion is no hastier than that on a short link.
func (e *Egress) answerFloor() time.Duration { return e.cfg.AttemptMin / 2 }

// question probes a path whose answer is overdue, and all others to its region that the route has. If the
// region is lost, they become suspect together, and no client tries them one by one.
func (e *Egress) question(path *tunnel.Path, s *search) {
	if path == nil || !path.Question(e.answerFloor()) {
		return
	}
	region := s.table.Peers[path.View().Cluster].Region
	for _, tier := range s.route.Tiers {
		for _, target := range tier.Targets {
			peer := s.table.Peers[target.Cluster]
			for _, gateway := range peer.Gateways {
				if sibling := e.deps.Paths.Path(tunnel.KeyOf(target.Cluster, gateway)); sibling != nil && peer.Region == region {
					sibling.Question(e.answerFloor())
				}
			}
		}
	}
}

// suspect says whether a candidate's path is.
func (e *Egress) suspect(cand balance.Candidate) bool {
	if cand.Local {
		return false
	}
	path := e.deps.Paths.Path(keyOf(cand))
	return path != nil && path.Suspect()
}

// movableSearch is a search whose client has sent nothing, or nothing that must not be sent twice.
type movableSearch search

// Elsewhere implements tunnel.Movable.
func (m *movableSearch) Elsewhere() bool {
	s := (*search)(m)
	in := s.egress.input(s)
	in.Takes = nil // asking would use up a held target's trial
	for cand := range balance.Candidates(in) {
		if s.egress.deps.Permits(s.route.Port, cand.Cluster) == nil {
			return !cand.LastResort && !s.egress.suspect(cand)
		}
	}
	return false
}

// movable returns the client of the next stream if that may leave a suspect path, else nil. A client with
// affinity may not: its pod is behind every gateway of the cluster, and may be all that is slow.
func (s *search) movable() tunnel.Movable {
	if s.egress == nil || s.route.Affinity || s.ahead && !s.request.Repeatable {
		return nil
	}
	return (*movableSearch)(s)
}

// silenceTimeout is how long the next stream outlives a silent path. A UDP flow moves without harm, and an
// HTTP client replaces a connection of its own.
func (e *Egress) silenceTimeout(s *search) time.Duration {
	if s.route.Port.Protocol == federation.UDP || s.link {
		return 0
	}
	return cmp.Or(s.route.SilenceTimeout, e.cfg.SilenceTimeout)
}
