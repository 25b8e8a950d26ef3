package rules

import (
	"cmp"
	"errors"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// ErrNotServed refuses a peer's call to a port that this cluster does not export, or to a relay that this is not.
var ErrNotServed = errors.New("the service is no longer exported")

// Way is how a call passes the gateway.
type Way uint8

// The ways.
const (
	Outbound Way = iota // from a client of this cluster to another cluster
	Local               // from a client of this cluster to one of its pods
	Inbound             // from another cluster to a pod of this one
	Transit             // a tunnel between two other clusters, which has no port
)

// side is the way's label in metrics.
func (w Way) side() string {
	if w == Outbound || w == Local {
		return telemetry.Egress
	}
	return telemetry.Ingress
}

// Call is all that the rules know of a connection, a UDP flow or a request.
type Call struct {
	// Port gets the bytes. Parent is the port that the client has called, if a route's rule has chosen another.
	Port, Parent federation.ServicePort
	// Cluster is at the other end, which for Local is this one. Via relays the call; empty is none.
	Cluster, Via federation.ClusterName
	Caller       access.Caller
	Way          Way
	// Open says that the call has been admitted. Unread says that its bytes reach a pod without the caller header.
	Open, Unread bool
}

// Authorize returns why a table refuses a call, and records that: a *table.Forbidden for a residency or a fence,
// tunnel.ErrDenied for an access rule, or ErrNotServed. The caller takes the pods from the same table.
func (r *Rules) Authorize(t *table.Table, c *Call) error {
	if why := r.Forbids(c); why != nil {
		r.deps.Recorder.Forbidden(c.Way.side(), why)
		return why
	}
	switch {
	case c.Way == Outbound: // the other cluster applies its own access rules
		return nil
	case c.Way != Local && !r.offers(t, c):
		return ErrNotServed
	case c.Way != Transit && !r.grantsAccess(t, c):
		return tunnel.ErrDenied
	}
	return nil
}

// Forbids is the part of Authorize that asks residencies and fences, always by the table in force. It records
// nothing, so that it can also rank the ways that a call might take.
func (r *Rules) Forbids(c *Call) *table.Forbidden {
	if c.Way == Transit {
		return nil // its ends know the ports, and judge the relay
	}
	if r.hooks != nil {
		return r.hooks.forbids(c)
	}
	t := r.Table()
	if t == r.unbound.Load() && r.leases.held.Load() == nil { // saves a request a dozen lookups
		return nil
	}
	silence := r.obeyed.silent(r.now())
	residency := func(port federation.ServicePort, cluster federation.ClusterName) *table.Forbidden {
		if port.Port == 0 || cluster == "" {
			return nil
		}
		return t.Permits(port, cluster, silence)
	}
	var why *table.Forbidden
	switch c.Way {
	case Inbound:
		why = cmp.Or(r.serves(c.Port), residency(c.Port, c.Cluster))
	case Local:
		why = cmp.Or(t.PermitsTarget(c.Port, c.Cluster, silence), r.serves(c.Port))
	default:
		why = t.PermitsTarget(c.Port, c.Cluster, silence)
	}
	// A parent's fence guards only its own pods.
	return cmp.Or(why, residency(c.Port, c.Via), residency(c.Parent, c.Cluster), residency(c.Parent, c.Via))
}

// offers says whether this cluster has what a peer asks for.
func (r *Rules) offers(t *table.Table, c *Call) bool {
	_, served := t.Served[c.Port]
	return served || c.Way == Transit && t.Transit || c.Open && r.draining(c.Port)
}

func (r *Rules) grantsAccess(t *table.Table, c *Call) bool {
	refusals, side := r.deps.Recorder.Refusals(), c.Way.side()
	switch {
	case !c.Open:
		return refusals.Admit(side, t, c.Port, c.Cluster, c.Caller)
	case c.Unread && t.StampsBytes(c.Port):
		refusals.Closed(side, c.Port, c.Cluster, c.Caller, telemetry.ReasonUnstampable)
		return false
	}
	return !refusals.Revoked(side, t, c.Port, c.Cluster, c.Caller)
}
