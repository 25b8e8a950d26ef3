package engine

import (
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// registerAgain is the pause after a failed registration.
const registerAgain = 2 * time.Second

// registration is the state of this cluster's member key in the store.
type registration struct {
	busy     bool
	leaving  bool          // Unregister was called: only new settings register again
	retry    time.Duration // not before this moment
	conflict string
	failure  string
}

// registerSoon writes our member key in the background if it is not what it should be.
func (c *storeClient) registerSoon(ctx context.Context, gateways *gatewayRegistry) {
	r, now := c.role.Load(), c.now()
	if !r.leads() {
		return
	}
	s := r.settings
	want := federation.Member{
		Name: s.Cluster, Region: s.Region, Jurisdiction: s.Jurisdiction, TrustDomain: s.TrustDomain, InstanceID: s.InstanceID,
		Gateways:      gateways.advertised(r, c.snapshot().members()[s.Cluster].Gateways, c.cfg.GatewayGrace, now),
		APIServerLost: r.apiServerLost || r.leaseLost, LeaseLost: r.leaseLost && !r.apiServerLost, Epoch: r.epoch,
		Level: gateways.level(), Transit: s.Transit,
	}
	want.Zone = c.local.registeredZone(s.Zone, want.Gateways)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.session == nil || c.role.Load() != r || !c.synced || c.register.busy || c.register.leaving || now < c.register.retry {
		return // a new role has asked for another round
	}
	if _, removed := c.state.Removed[s.Cluster]; removed {
		return
	}
	have, ok := c.state.Members[s.Cluster]
	if have.InstanceID == s.InstanceID && have.Epoch > r.epoch {
		return // a newer leader's: Superseded was called
	}
	if ok && have.Zone == "" && want.Zone != "" && !c.local.hasAll(s.Cluster, c.state.Exports) {
		want.Zone = "" // pods in other zones may be yet to be found, as after a restart
	}
	want.Trust, want.Restored = c.statementOr(have.Trust, r), have.Restored
	if ok && reflect.DeepEqual(have, want) && c.session.registered {
		c.register.conflict, c.register.failure = "", ""
		return
	}
	c.register.busy = true
	client := c.session.client
	go func() { c.registered(client, client.Register(ctx, want)) }()
}

func (c *storeClient) registered(client *policystore.Store, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.register = registration{leaving: c.register.leaving}
	switch {
	case err == nil && c.session != nil && c.session.client == client:
		c.session.registered = true
	case errors.Is(err, policystore.ErrNameTaken):
		c.register.conflict = err.Error()
		c.register.retry = c.now() + registerAgain
	case err != nil:
		c.register.failure = err.Error()
		c.register.retry = c.now() + registerAgain
	}
	c.touch()
}

// leave stops registering. It refuses while a registration is under way, which would bring back what is
// withdrawn, and before the first one, without which the client does not know which keys are ours.
func (c *storeClient) leave(client *policystore.Store) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.register.leaving:
	case c.session == nil || c.session.client != client || !c.session.registered:
		return ErrNoStore
	case c.register.busy:
		return errors.New("a registration is still on its way")
	}
	c.register.leaving = true
	return nil
}

// stay undoes leave.
func (c *storeClient) stay() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.register.leaving = false
}
