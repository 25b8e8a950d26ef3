package table

import (
	"maps"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Fence is what holds for a port of a service that has an active cluster. The zero value is no fence.
type Fence struct {
	On     bool
	Policy federation.PolicyID
	// Active, in a Route, is the only cluster that may be called; empty is none.
	Active federation.ClusterName `json:",omitempty"`
	// Lease, in a Served, is how long the port may be served after the policy store has confirmed the table;
	// 0 is not at all.
	Lease time.Duration `json:",omitempty"`
}

// The values of Forbidden.Rule for fences.
const (
	// RuleActive: the cluster is not the active one, or has not opened yet.
	RuleActive = "active"
	// RuleLease: it is the active one, and has no lease.
	RuleLease = "lease"
)

// Leases are a gateway's rights to serve fenced ports. The zero value knows no fence. A value is immutable, and
// its times are on the gateway's monotonic clock, so it cannot be saved.
type Leases struct {
	self  federation.ClusterName
	ports map[federation.ServicePort]lease
}

type lease struct {
	Fence
	until time.Duration
}

// Under returns the leases under a new table, which renews none. A fenced port that is no longer served stays closed.
func (l Leases) Under(t *Table) Leases {
	out := Leases{self: t.Self, ports: map[federation.ServicePort]lease{}}
	for port, old := range l.ports {
		if _, served := t.Served[port]; !served {
			out.ports[port] = lease{Fence: Fence{On: true, Policy: old.Policy}}
		}
	}
	for port, served := range t.Served {
		if served.Fence.On && served.Fence.Lease > 0 {
			out.ports[port] = lease{served.Fence, l.ports[port].until}
		} else if served.Fence.On {
			out.ports[port] = lease{Fence: served.Fence}
		}
	}
	return out
}

// Begun returns the leases in which the ports that were served without a fence under was have until
// now+grace, so that the first active cluster keeps its connections until the confirmation arrives.
func (l Leases) Begun(was *Table, now, grace time.Duration) Leases {
	l.ports = maps.Clone(l.ports)
	for port, one := range l.ports {
		if served, ok := was.Served[port]; ok && !served.Fence.On && one.Lease > 0 {
			l.ports[port] = lease{one.Fence, now + grace}
		}
	}
	return l
}

// Renewed returns the leases after the policy store has confirmed their table at a moment.
func (l Leases) Renewed(at time.Duration) Leases {
	l.ports = maps.Clone(l.ports)
	for port, one := range l.ports {
		if one.Lease > 0 {
			l.ports[port] = lease{one.Fence, max(one.until, at+one.Lease)}
		}
	}
	return l
}

// Permits says whether this cluster's pods may get bytes of a port now: nil, or why not.
func (l Leases) Permits(port federation.ServicePort, now time.Duration) *Forbidden {
	switch one, fenced := l.ports[port]; {
	case !fenced || now < one.until:
		return nil
	case one.Lease > 0:
		return &Forbidden{port, l.self, one.Policy, RuleLease}
	default:
		return &Forbidden{port, l.self, one.Policy, RuleActive}
	}
}

// Lapsed says whether a port of a service has a lease that has run out, or has yet to be confirmed.
func (l Leases) Lapsed(service federation.ServiceName, now time.Duration) bool {
	for port, one := range l.ports {
		if port.Service == service && one.Lease > 0 && now >= one.until {
			return true
		}
	}
	return false
}

// NextEnd is when the next lease runs out after now; false if none runs.
func (l Leases) NextEnd(now time.Duration) (at time.Duration, runs bool) {
	for _, one := range l.ports {
		if one.until > now && (!runs || one.until < at) {
			at, runs = one.until, true
		}
	}
	return at, runs
}

// Empty says that no port is fenced.
func (l Leases) Empty() bool { return len(l.ports) == 0 }
