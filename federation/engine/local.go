package engine

import (
	"maps"
	"reflect"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/federation/table"
)

// SetEndpoints replaces the endpoints of one local service's TCP ports, by port number.
func (e *Engine) SetEndpoints(svc federation.ServiceName, ports map[uint16]reconcile.PortEndpoints) {
	if e.local.setTCP(svc, ports) { // a round goes through all services
		e.touch()
	}
}

// SetUDPEndpoints replaces the endpoints of one local service's UDP ports, by port number. Call it
// before SetEndpoints, after which the service counts as looked up. RemoveEndpoints forgets them.
func (e *Engine) SetUDPEndpoints(svc federation.ServiceName, ports map[uint16]reconcile.PortEndpoints) {
	if e.local.setUDP(svc, ports) {
		e.touch()
	}
}

// RemoveEndpoints forgets a local service.
func (e *Engine) RemoveEndpoints(svc federation.ServiceName) {
	if e.local.remove(svc) { // most services of a cluster are not exported
		e.touch()
	}
}

// SetEgressPorts replaces the set of imported ports that gateways listen for. The
// first call must have them all, and an empty set must not be nil: no table goes
// out before it.
func (e *Engine) SetEgressPorts(ports map[federation.ServicePort]routing.EgressPort) {
	e.local.setEgress(ports)
	e.touch()
}

// SetPodEgressPorts replaces the egress ports that lead to single pods of headless services. Call
// it before the first SetEgressPorts, after which tables go out.
func (e *Engine) SetPodEgressPorts(ports map[table.PodPort]uint16) {
	e.local.setPodEgress(ports)
	e.touch()
}

// RecallHolds gives the leader of a term what its predecessor has kept of View.HoldRecord. After a call with the epoch 0,
// a leader with a manual failback waits for that before its first table.
func (e *Engine) RecallHolds(epoch uint64, record federation.HoldRecord) {
	e.local.mu.Lock()
	e.local.last.Holds = &reconcile.KeptHolds{Epoch: epoch, Record: record}
	e.local.mu.Unlock()
	e.touch()
}

// localCache holds what the controllers have found in this cluster. Standbys keep it too.
type localCache struct {
	mu       sync.Mutex
	tcp, udp map[federation.ServiceName]map[uint16]reconcile.PortEndpoints
	// last is the snapshot. Its endpoints are copied again only once they are stale.
	last  reconcile.Local
	stale bool
}

func newLocalCache() *localCache {
	return &localCache{tcp: map[federation.ServiceName]map[uint16]reconcile.PortEndpoints{}, udp: map[federation.ServiceName]map[uint16]reconcile.PortEndpoints{}}
}

func (c *localCache) snapshot() reconcile.Local {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stale {
		c.last.TCP, c.last.UDP, c.stale = maps.Clone(c.tcp), maps.Clone(c.udp), false
	}
	return c.last
}

func (c *localCache) setTCP(svc federation.ServiceName, ports map[uint16]reconcile.PortEndpoints) (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if held, known := c.tcp[svc]; known && reflect.DeepEqual(held, ports) {
		return false
	}
	c.tcp[svc], c.stale = ports, true
	return true
}

func (c *localCache) setUDP(svc federation.ServiceName, ports map[uint16]reconcile.PortEndpoints) (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch held := c.udp[svc]; {
	case len(held)+len(ports) == 0 || reflect.DeepEqual(held, ports):
		return false
	case len(ports) == 0:
		delete(c.udp, svc)
	default:
		c.udp[svc] = ports
	}
	c.stale = true
	return true
}

func (c *localCache) remove(svc federation.ServiceName) (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, changed = c.tcp[svc]; changed {
		delete(c.tcp, svc)
		delete(c.udp, svc)
		c.stale = true
	}
	return changed
}

func (c *localCache) setEgress(ports map[federation.ServicePort]routing.EgressPort) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last.Egress == nil || !maps.Equal(c.last.Egress, ports) { // the router takes another map for a change
		c.last.Egress = ports
	}
}

func (c *localCache) setPodEgress(ports map[table.PodPort]uint16) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last.PodEgress = ports
}
