package console

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// homes are, by port, the cluster that its traffic goes to while nothing is wrong. A Decision alone
// does not tell: it sorts a failed cluster last. The map is replaced, never written to.
type homes map[federation.ServicePort]home

type home struct {
	cluster federation.ClusterName
	// recent says that it has become the home during the ramp that is under way, as with a new policy. Traffic does not "return" to it.
	recent bool
}

func (h homes) next(decisions map[federation.ServicePort]routing.Decision) homes {
	out := make(homes, len(decisions))
	for port, d := range decisions {
		c, known := h.left(d)
		if !known {
			c, known = d.Winner()
		}
		if was := h[port]; known {
			out[port] = home{c.Cluster, d.Moving && (was.recent || was.cluster != c.Cluster)}
		}
	}
	return out
}

// returns says whether a ramp brings a port's traffic back to its home.
func (h homes) returns(d routing.Decision) bool {
	home := h[d.Port]
	return d.Moving && !home.recent && slices.ContainsFunc(d.Candidates, func(c routing.Candidate) bool { return c.Cluster == home.cluster && c.Want > c.Share })
}

// left returns a port's home if its traffic has left it for a fault or a drain, and is not back yet.
func (h homes) left(d routing.Decision) (home routing.Candidate, away bool) {
	winner, _ := d.Winner()
	for _, c := range d.Candidates {
		if (c.Left || c.Held) && c.Tier < winner.Tier {
			return c, true
		}
		if c.Cluster == h[d.Port].cluster && c.Cluster != winner.Cluster {
			return c, c.Impaired() || (d.Waiting || d.Moving) && c.Want > c.Share
		}
	}
	return home, false
}
