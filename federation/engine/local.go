package engine

import (
	"maps"
	"reflect"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// localInputs takes what the controllers know of this cluster, and keeps it for the next round.
type localInputs struct {
	*shared
	local *localCache
}

// SetEndpoints replaces the endpoints of one local service's TCP ports, by port number.
func (in *localInputs) SetEndpoints(svc federation.ServiceName, ports map[uint16]reconcile.PortEndpoints) {
	if in.local.setTCP(svc, ports) { // a round goes through all services
		in.touch()
	}
}

// SetUDPEndpoints replaces the endpoints of one local service's UDP ports, by port number. Call it
// before SetEndpoints, after which the service counts as looked up. RemoveEndpoints forgets them.
func (in *localInputs) SetUDPEndpoints(svc federation.ServiceName, ports map[uint16]reconcile.PortEndpoints) {
	if in.local.setUDP(svc, ports) {
		in.touch()
	}
}

// RemoveEndpoints forgets a local service.
func (in *localInputs) RemoveEndpoints(svc federation.ServiceName) {
	if in.local.remove(svc) { // most services of a cluster are not exported
		in.touch()
	}
}

// SetEgressPorts replaces the set of imported ports that gateways listen for. The
// first call must have them all, and an empty set must not be nil: no table goes
// out before it.
func (in *localInputs) SetEgressPorts(ports map[federation.ServicePort]routing.EgressPort) {
	in.local.setEgress(ports)
	in.touch()
}

// SetPodEgressPorts replaces the egress ports that lead to single pods of headless services. Call
// it before the first SetEgressPorts, after which tables go out.
func (in *localInputs) SetPodEgressPorts(ports map[table.PodPort]uint16) {
	in.local.setPodEgress(ports)
	in.touch()
}

// RecallHolds gives the leader of a term what its predecessor has kept of View.HoldRecord. After a call with the epoch 0,
// a leader with a manual failback waits for that before its first table.
func (in *localInputs) RecallHolds(epoch uint64, record federation.HoldRecord) {
	in.local.mu.Lock()
	in.local.last.Holds = &reconcile.KeptHolds{Epoch: epoch, Record: record}
	in.local.mu.Unlock()
	in.touch()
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

// RequireAccessPolicies makes each leader term publish no table until SetAccessPolicies has been
// called with its epoch. Gateways keep their last table meanwhile. Call it before Lead.
func (in *localInputs) RequireAccessPolicies() {
	in.local.mu.Lock()
	defer in.local.mu.Unlock()
	if in.local.last.Access == nil {
		in.local.last.Access = &reconcile.AccessPolicies{}
	}
}

// SetAccessPolicies replaces the policies, which the caller must not change afterwards.
func (in *localInputs) SetAccessPolicies(policies reconcile.AccessPolicies) {
	in.local.mu.Lock()
	defer in.local.mu.Unlock()
	if !reflect.DeepEqual(in.local.last.Access, &policies) {
		in.local.last.Access = &policies
		in.touch()
	}
}

// RequireHTTPRules makes each leader term hold back its first table until SetHTTPRules has been called with its epoch:
// for at most 30 s, or 2 s if a lease depends on it. Gateways keep their last table meanwhile. Call it before Lead.
func (in *localInputs) RequireHTTPRules() {
	in.local.mu.Lock()
	defer in.local.mu.Unlock()
	if in.local.last.HTTPRules == nil {
		in.local.last.HTTPRules = &reconcile.HTTPRules{}
	}
}

// SetHTTPRules replaces the rules, which the caller must not change afterwards.
func (in *localInputs) SetHTTPRules(rules reconcile.HTTPRules) {
	in.local.mu.Lock()
	defer in.local.mu.Unlock()
	if !reflect.DeepEqual(in.local.last.HTTPRules, &rules) {
		in.local.last.HTTPRules = &rules
		in.touch()
	}
}
