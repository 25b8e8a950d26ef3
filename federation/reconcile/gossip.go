package reconcile

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip"
)

// Peers is what gossip says of the other clusters. The zero value is that there is no gossip.
type Peers struct {
	Members map[federation.ClusterName]gossip.MemberState
	// News are the health records that have changed since the last round.
	News map[federation.ClusterName]gossip.News
	// Spoken is the age of each leader's newest statement.
	Spoken map[federation.ClusterName]time.Duration
	// APIServers says whether a leader's API server answers it, if it has said so lately.
	APIServers map[federation.ClusterName]bool
	// Recoveries has the latest recovery that each leader knows of, if its word is current.
	Recoveries map[federation.ClusterName]federation.Recovery
	// Advertised are the addresses that the other clusters give themselves.
	Advertised map[federation.ClusterName]string
	// Hints are the other clusters' links to the peers that do not answer us, and those peers' links to us.
	Hints []federation.Leg
	// Untold are our own ports that exceed what gossip carries.
	Untold []federation.ServicePort
	// Links and Estimate, the round trip by network coordinates, are asked only when the latency matrix
	// is due: 250 clusters have 62,000 links. Either may be nil.
	Links    func() []federation.Leg
	Estimate func(from, to federation.ClusterName) (time.Duration, bool)
}

// Announcement is what a round tells gossip.
type Announcement struct {
	// Peers are the clusters to gossip with, and their addresses.
	Peers map[federation.ClusterName][]string
	// Health is that of our exported ports. It is nil until the local endpoints are complete.
	Health        map[federation.ServicePort]federation.Health
	Links         []federation.Leg
	APIServerLost bool
	// Recovery is the latest that we know of.
	Recovery federation.Recovery
	// Silent are the peers that none of our gateways hears, on which the round needs Peers.Hints.
	Silent map[federation.ClusterName]bool
}

// Exchange delivers an announcement, and returns what the other clusters say.
type Exchange func(Announcement) Peers

// With is the Exchange with g, which passes on only what has changed. For a nil g it is nil.
func With(g *gossip.Gossip) Exchange {
	if g == nil {
		return nil
	}
	return func(a Announcement) Peers {
		g.SetPeers(a.Peers) // first: it brings in the records that a standby had of new peers
		if a.Health != nil {
			g.Publish(a.Health)
		}
		g.SetRecovery(a.Recovery) // before the first legs, which would else say that there was none
		g.PublishLegs(a.Links)
		g.SetAPIServer(!a.APIServerLost)
		return Peers{
			Members: g.Members(), Hints: g.LegsAbout(a.Silent), Spoken: g.Spoken(), APIServers: g.APIServers(), Recoveries: g.Recoveries(),
			News: g.News(), Untold: g.Untold(), Links: g.Legs, Estimate: g.Estimate, Advertised: g.Advertised(),
		}
	}
}
