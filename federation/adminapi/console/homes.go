package console

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// homes are, by port, the cluster that its traffic goes to while nothing is wrong. A Decision alone
// does not tell: it sorts a failed cluster last. The map is replaced, never written to.
type homes map[federation.ServicePort]federation.ClusterName

func (h homes) next(decisions map[federation.ServicePort]routing.Decision) homes {
	out := make(homes, len(decisions))
	for port, d := range decisions {
		if home, away := h.left(d); away {
			out[port] = home.Cluster
		} else if winner, ok := d.Winner(); ok {
			out[port] = winner.Cluster
		}
	}
	return out
}

// left returns a port's home if its traffic has left it for a fault or a drain, and is not back yet.
func (h homes) left(d routing.Decision) (home routing.Candidate, away bool) {
	winner, _ := d.Winner()
	for _, c := range d.Candidates {
		if (c.Left || c.Held) && c.Tier < winner.Tier {
			return c, true
		}
		if c.Cluster == h[d.Port] && c.Cluster != winner.Cluster {
			return c, c.Impaired() || (d.Waiting || d.Moving) && c.Want > c.Share
		}
	}
	return home, false
}
