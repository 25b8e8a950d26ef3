package gateway

import (
	"bytes"
	"maps"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
)

// Table is the one in force; never nil.
func (g *Gateway) Table() *table.Table { return g.rules.Table() }

// LeaseLapsed says whether this cluster is a service's active one, and lacks the lease to serve it.
func (g *Gateway) LeaseLapsed(service federation.ServiceName) bool {
	return g.rules.LeaseLapsed(service)
}

// beforeTable gives the parts what the first call under a new table needs.
func (g *Gateway) beforeTable(was, t *table.Table) {
	g.callers.Want(t.NeedsCallers())
	g.recorder.Requests().SetCallers(t)
	g.pods.SetInstance(t.InstanceID)
	g.pods.SetZone(t.Replicas[g.cfg.Instance].Zone)
	g.egress.SetDrained(t.Replicas[g.cfg.Instance].Drained)
	if was.Version.Epoch == 0 || !sameBundles(was, t) {
		if err := g.deps.Identity.SetBundles(t.Bundles); err != nil {
			g.deps.Log.Warn("the route table's trust bundles cannot be applied, keeping the previous ones", "error", err)
		}
	}
}

// afterTable makes the parts follow a table that has come into force.
func (g *Gateway) afterTable(was, t *table.Table) {
	g.planner.Sync(was)
	g.egress.Sync()
	g.pods.Check(t.Served, g.feed.Poke)
	if !federation.SameMap(was.Peers, t.Peers) || !sameBundles(was, t) { // else no certificate needs verifying again
		g.sweeper.Tunnels()
	}
	g.feed.Poke() // the report acknowledges the version
}

func sameBundles(a, b *table.Table) bool { return maps.EqualFunc(a.Bundles, b.Bundles, bytes.Equal) }
