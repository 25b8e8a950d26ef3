package console

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// overview is the answer to GET /api/overview?after=REVISION. Every view is redrawn when one arrives.
type overview struct {
	// Now is the operator's clock, from which the page counts the age of events.
	Now      time.Time `json:"now"`
	Revision uint64    `json:"revision"`
	// AgeMS is for how long the engine has finished no round.
	AgeMS      int64  `json:"ageMs"`
	Version    string `json:"version"`
	Replica    string `json:"replica"`
	Federation string `json:"federation"`
	Cluster    string `json:"cluster"`
	Configured bool   `json:"configured"`
	Leading    bool   `json:"leading"`
	// Warnings name the sources that have fallen silent, and what is stale because of it.
	Warnings []string `json:"warnings"`
	Regions  []region `json:"regions"`
	// Pairs are the worst pairs of regions, the worst first; TroubledPairs counts all that need a look.
	Pairs         []explain.RegionPair `json:"pairs"`
	TroubledPairs int                  `json:"troubledPairs"`
	Services      serviceSummary       `json:"services"`
	Events        []event              `json:"events"`
	// Headline and Tone sum up the Answers.
	Headline string   `json:"headline"`
	Tone     tone     `json:"tone"`
	Answers  []answer `json:"answers"`
	// PairLabels has the label of each state of a pair of regions.
	PairLabels map[explain.PairState]label `json:"pairLabels"`
}

// region is the clusters of one region, and this cluster's traffic to them.
type region struct {
	Name     federation.Region `json:"name"`
	Own      bool              `json:"own"`
	Clusters []cluster         `json:"clusters"`
	Label    label             `json:"label"`
	// Headline is the name with the label. Down says that none of the clusters is reached, not even through a relay.
	Headline string `json:"headline"`
	Down     bool   `json:"down"`
	// Pair is the links from the own region to this one; nil if nothing is known of them.
	Pair     *explain.RegionPair `json:"pair"`
	Requests requests            `json:"requests"`
}

type cluster struct {
	Name    federation.ClusterName `json:"name"`
	Verdict federation.VerdictKind `json:"verdict"`
	Down    bool                   `json:"down"`
	Cause   string                 `json:"cause"`
	AgeMS   int64                  `json:"ageMs"`
	// Drained says that a drain of all services covers the cluster.
	Drained bool `json:"drained"`
	// Via are the relays through which it is reached while it is Down.
	Via []federation.ClusterName `json:"via,omitempty"`
	// Degraded is the evidence that it serves some imported port badly.
	Degraded string `json:"degraded,omitempty"`
	// Failing says that the calls to such a port fail.
	Failing bool `json:"failing,omitempty"`
	// Label is its state, and Evidence is the reason for that: the verdict's cause, a drain, or Degraded.
	Label    label  `json:"label"`
	Evidence string `json:"evidence"`
	// Since is when that state began. With Earlier it began then or before.
	Since   time.Time `json:"since,omitzero"`
	Earlier bool      `json:"earlier,omitempty"`
}

func (c *cluster) unreachable() bool { return c.Down && len(c.Via) == 0 }

// cluster describes a member. degraded is the evidence that it serves badly, and failing says that calls fail for it.
func (m moment) cluster(member *reconcile.MemberView, degraded string, failing bool) cluster {
	verdict := member.Verdict
	drain := slices.IndexFunc(m.Drains, func(d reconcile.HeldDrain) bool { return d.Holds && d.Covers(member.Member, federation.ServiceName{}) })
	c := cluster{
		Name: member.Name, Verdict: verdict.Kind, Down: verdict.Kind.Dead(), Cause: verdict.Cause, AgeMS: verdict.Age.Milliseconds(),
		Drained: drain >= 0, Via: member.Via, Degraded: degraded, Failing: failing, Evidence: verdict.Cause,
	}
	c.Label = c.label()
	state, troubled := m.outages[c.Name]
	switch {
	case c.Down:
	case c.Drained:
		state, c.Evidence = episode{began: m.Drains[drain].Since}, drainDetail(m.Drains[drain])
	case degraded != "":
		state, c.Evidence = m.degraded[c.Name], degraded
	case !troubled && !member.Self:
		state.began = m.at.Add(-verdict.Age)
		state.earlier = state.began.Sub(m.began) < settling
	}
	if c.Since, c.Earlier = state.began, state.earlier; state.drill != "" {
		c.Evidence += " (drill " + state.drill + ")"
	}
	return c
}
