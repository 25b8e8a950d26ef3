package console

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/version"
)

// How much of each list the overview has.
const (
	overviewEvents   = 5
	overviewServices = 6
	overviewPairs    = 64
)

// storeStaleAfter is how long the policy store may be unreachable before the page says so. An
// ordinary reconnect takes a second or two.
const storeStaleAfter = 10 * time.Second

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
}

// region is the clusters of one region, and this cluster's traffic to them.
type region struct {
	Name     federation.Region `json:"name"`
	Own      bool              `json:"own"`
	Clusters []cluster         `json:"clusters"`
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
}

func (c *Console) serveOverview(w http.ResponseWriter, r *http.Request) {
	m := c.awaitNews(r.Context(), r.URL.Query().Get("after"))
	pairs := c.deps.API.Latency().Pairs
	troubled, ports := sortPairs(m.View, pairs), m.ports(nil)
	writeJSON(w, overview{
		Now: time.Now(), Revision: m.revision, AgeMS: m.age.Milliseconds(), Version: version.String(), Replica: c.deps.Replica,
		Federation: c.deps.Federation(), Cluster: string(m.Self), Configured: m.Configured, Leading: m.Leading,
		Warnings: warnings(m.View), Regions: regions(m.View, pairs, failingClusters(ports)), Pairs: first(pairs, overviewPairs), TroubledPairs: troubled,
		Services: summarize(ports), Events: first(m.allEvents(), overviewEvents),
	})
}

// sortPairs puts the pairs that need a look first, the worst at the start, and counts them. Links that
// are down or silent because a cluster is down need none: the cluster is reported by itself.
func sortPairs(v *reconcile.View, pairs []explain.RegionPair) (troubled int) {
	hasDead := map[string]bool{}
	for _, m := range v.Members {
		hasDead[string(m.Region)] = hasDead[string(m.Region)] || m.Verdict.Kind.Dead()
	}
	ascending := []explain.PairState{explain.PairStale, explain.PairPartial, explain.PairLossy, explain.PairSlow, explain.PairDown}
	severity := func(p explain.RegionPair) int { return 1 + slices.Index(ascending, p.State) }
	urgency := func(p explain.RegionPair) int {
		if p.State != explain.PairSlow && p.State != explain.PairLossy && (hasDead[p.From] || hasDead[p.To]) {
			return 0
		}
		return severity(p)
	}
	slices.SortStableFunc(pairs, func(a, b explain.RegionPair) int {
		return cmp.Or(cmp.Compare(urgency(b), urgency(a)), cmp.Compare(severity(b), severity(a)), cmp.Compare(b.RTTMS-b.UsualMS, a.RTTMS-a.UsualMS))
	})
	for troubled < len(pairs) && urgency(pairs[troubled]) > 0 {
		troubled++
	}
	return troubled
}

func regions(v *reconcile.View, pairs []explain.RegionPair, failing map[federation.ClusterName]bool) []region {
	byName, traffic := map[federation.Region]*region{}, v.RegionTraffic()
	var own federation.Region
	degraded := map[federation.ClusterName]string{}
	for name, c := range degradedClusters(v) {
		degraded[name] = c.String()
	}
	for _, m := range v.Members {
		r := byName[m.Region]
		if r == nil {
			r = &region{Name: m.Region, Requests: requestsOf(traffic[m.Region])}
			byName[m.Region] = r
		}
		if m.Self {
			r.Own, own = true, m.Region
		}
		r.Clusters = append(r.Clusters, cluster{
			Name: m.Name, Verdict: m.Verdict.Kind, Down: m.Verdict.Kind.Dead(), Cause: m.Verdict.Cause, AgeMS: m.Verdict.Age.Milliseconds(), Degraded: degraded[m.Name], Failing: failing[m.Name], Via: m.Via,
			Drained: slices.ContainsFunc(v.Drains, func(d reconcile.HeldDrain) bool { return d.Holds && d.Covers(m.Member, federation.ServiceName{}) }),
		})
	}
	for i, p := range pairs {
		if r := byName[federation.Region(p.To)]; r != nil && p.From == string(own) {
			r.Pair = &pairs[i]
		}
	}
	out := make([]region, 0, len(byName))
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		out = append(out, *byName[name])
	}
	return out
}

func warnings(v *reconcile.View) []string {
	out := []string{}
	if !v.Leading || !v.Configured {
		return out
	}
	note := func(applies bool, text string) {
		if applies {
			out = append(out, text)
		}
	}
	note(v.SelfRemoved(), "This cluster is no member any more: "+v.NameConflict)
	note(v.NameConflict != "" && !v.SelfRemoved(), "Another cluster holds this cluster's name: "+v.NameConflict)
	note(!v.StoreSynced, "The policy store has not been read yet ("+v.Store.Reason+"). Members, services and policies may be missing or out of date.")
	note(v.StoreSynced && !v.Store.Connected && v.Store.Age >= storeStaleAfter,
		"The policy store was last heard "+v.Store.Age.Round(time.Second).String()+" ago ("+v.Store.Reason+"). Members, policies, drains and drills are as of then.")
	note(!v.Gossip.Running, "Gossip is not running ("+v.Gossip.Reason+"). Other clusters' health and latency are not updated.")
	note(!slices.ContainsFunc(v.Gateways, func(g reconcile.GatewayView) bool { return g.Connected }), "No gateway reports to this operator. This cluster's traffic and latency are unknown.")
	note(v.APIServerLost, "This cluster's API server does not answer. Local endpoints are as last seen.")
	note(v.LeaseLost && !v.APIServerLost, "This cluster's API server delays or refuses writes. Endpoints are current; imports, policies and promotions wait.")
	const shown = 3
	holds, failed := v.HoldStatus(), slices.DeleteFunc(v.FailedDestinations(), func(j federation.Judgement) bool { return j.Live })
	for _, h := range holds[:min(len(holds), shown)] {
		out = append(out, strings.ReplaceAll(h.String(), "`", `"`)+".")
	}
	for _, j := range failed[:min(len(failed), shown)] {
		out = append(out, j.String()+".")
	}
	note(max(len(holds), len(failed)) > shown, `There are more: "causewayctl status" lists them.`)
	return out
}
