package reconcile

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Every refreshEvery up to refreshed decisions are made again although nothing has changed, so that the
// ages and loads in them are true: all of a small federation's, and a large one's in turn.
const (
	refreshed    = 512
	refreshEvery = 2 * time.Second
)

// routes keeps the router and numbers its tables.
type routes struct {
	router      routing.Router
	http        httpRouter
	refreshedAt time.Duration
	// last is the round of the last decision, and inputs what the router was given; nil without one.
	last   *round
	inputs routing.Inputs
	// table is the last one published, and revision the store's that it stands for.
	table    table.Table
	revision uint64
	sequence uint64
}

// reset forgets all decisions. The gateways keep the last table.
func (t *routes) reset() { t.router, t.last, t.inputs = routing.Router{}, nil, routing.Inputs{} }

func (t *routes) decide(r *round, in routing.Inputs, news routing.News) map[federation.ServicePort]routing.Decision {
	news.All = news.All || t.last == nil || t.last.Spec != r.Spec
	t.last, t.inputs, t.router.OnPanic = r, in, r.cfg.OnPanic
	if r.Epoch != 0 && t.table.Version.Epoch != r.Epoch { // none of our decisions is in force yet
		shares, ramps := r.Gateways.unsettled()
		t.router.Adopt(shares, r.now)
		t.router.AdoptRamps(ramps)
	}
	t.router.Update(in, news, r.now)
	if r.now-t.refreshedAt >= refreshEvery {
		t.refreshedAt = r.now
		t.router.Refresh(refreshed)
	}
	return t.router.Decisions()
}

// nextTable is the table of the last decision, or nil if it has been published in this epoch.
func (t *routes) nextTable(r *round, rules map[federation.ServiceName]*access.Rules, offer *offer, fences *fences, evidence *gatewayEvidence) *table.Table {
	t.revision = r.stored.ContentRevision
	next := t.router.Table()
	next.Access, next.ServiceHealth = rules, serviceHealth(offer.healthPaths, &t.inputs, r.Drills.Struck, t.router.Ruling)
	evidence.mark(next.ServiceHealth)
	fences.restrict(&next)
	t.http.attach(&next, r.Local.HTTPRules)
	next.Replicas, next.InstanceID = offer.zones.replicas, r.Spec.InstanceID
	next.Version, next.NoCallers = t.table.Version, r.Gateways.noCallers(r.stored.Members[r.self].Gateways)
	if next.Version.Epoch == r.Epoch && next.Same(&t.table) {
		return nil
	}
	t.sequence++
	next.Version = table.Version{Epoch: r.Epoch, Feeder: r.cfg.Replica, Sequence: t.sequence}
	t.table = next
	return &next
}
