package engine

import (
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// role says which federation this replica is in, and whether it leads. It is immutable.
type role struct {
	// settings and spec are nil outside a federation; left says that there is known to be none.
	settings *Settings
	spec     *reconcile.Spec
	left     bool
	// configured is when the settings first named their cluster.
	configured time.Duration
	// epoch is 0 unless this replica leads, which it has done since leaderSince.
	epoch         uint64
	leaderSince   time.Duration
	apiServerLost bool
	// leaseOverdue: a renewal of the Lease is late or has failed. leaseLost: the controllers have stopped for it.
	leaseOverdue, leaseLost bool
}

// leads says whether this replica leads a cluster that is in a federation.
func (r *role) leads() bool { return r.settings != nil && r.epoch != 0 }

// changeRole replaces the role between two rounds, and asks for the next if the role differs.
func (e *Engine) changeRole(change func(*role)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	old := e.role.Load()
	next := *old
	if change(&next); next == *old {
		return
	}
	e.role.Store(&next)
	switch next.settings {
	case old.settings:
	case nil:
		e.store.forget()
	default:
		e.store.stay()
	}
	e.touch()
}

// Lead says that this replica leads with the given epoch (at least 1, higher than
// any earlier leader's). Call it before Configure.
func (e *Engine) Lead(epoch uint64) {
	e.changeRole(func(r *role) {
		r.epoch, r.leaderSince = epoch, e.now()
		r.apiServerLost, r.leaseLost = false, false // it has just taken the epoch
		if joined := e.member.joined; joined != nil {
			joined.gossip.SetEpoch(epoch)
		}
	})
}

// StepDown stops feeding, gossiping and writing: a newer leader is at work.
func (e *Engine) StepDown() {
	e.changeRole(func(r *role) {
		r.epoch = 0
		e.deps.Silence()
	})
}

// Configure puts settings in force; the same again is free. Settings that cannot
// work are refused and the previous ones stay.
func (e *Engine) Configure(s Settings) error {
	if err := s.Validate(); err != nil {
		return fmt.Errorf("settings: %w", err)
	}
	if s.CertPEM != nil {
		if err := e.deps.Identity.SetKeyPair(s.CertPEM, s.KeyPEM); err != nil {
			return fmt.Errorf("operator's identity: %w", err)
		}
	}
	for td, pem := range s.Bundles {
		if err := identity.CheckBundle(td, pem); err != nil {
			return fmt.Errorf("trust bundles: %w", err)
		}
	}
	e.admissions.rotate(s.Rotated)
	if err := e.admissions.configure(s.spec()); err != nil {
		return fmt.Errorf("trust bundles: %w", err)
	}
	e.changeRole(func(r *role) {
		if r.settings == nil || !r.settings.sameSeat(s) {
			r.configured = e.now()
		}
		if r.settings == nil || !r.settings.equal(s) {
			r.settings, r.spec, r.left = &s, s.spec(), false
		}
	})
	return nil
}

// Unconfigure forgets the federation: there is no MeshFederation. The View then says
// that nothing is exported anywhere, so that what was derived goes too; gateways keep
// their last table.
func (e *Engine) Unconfigure() {
	_ = e.admissions.configure(nil) // only bundles can be refused
	e.changeRole(func(r *role) { r.settings, r.spec, r.left = nil, nil, true })
}

// SetAPIServer says whether our API server answers the leader. Other clusters are told by
// gossip, and through the registration as long as the policy store can be written to.
func (e *Engine) SetAPIServer(answers bool) {
	e.changeRole(func(r *role) { r.apiServerLost = !answers })
}

// SetLeaseOverdue says whether a renewal of the operators' Lease is late or has failed. Meanwhile this cluster answers no
// destination check, so that no promotion closes another cluster for one that is about to lose its controllers.
func (e *Engine) SetLeaseOverdue(overdue bool) {
	e.changeRole(func(r *role) { r.leaseOverdue = overdue })
}

// LoseLease says that no controller of this replica writes until the next Lead. A leader goes on feeding and gossiping,
// and tells other clusters as for SetAPIServer.
func (e *Engine) LoseLease() {
	e.changeRole(func(r *role) { r.leaseLost = true })
}

// checkEpoch reports an epoch of our cluster that is newer than the one with which this replica leads.
func (s *shared) checkEpoch(seen uint64) {
	if own := s.role.Load().epoch; own != 0 && seen > own {
		s.deps.Superseded(seen)
	}
}

// FollowAdmissions gives a standby, which does not read the policy store, its leader's admissions.
// It needs them to verify the admitted clusters' health records. A leader ignores the call.
func (e *Engine) FollowAdmissions(stored []federation.Admission) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if r := e.role.Load(); r.epoch == 0 && r.settings != nil {
		e.admissions.learn(r.settings.Federation, stored, nil)
	}
}

// FollowCharter gives a standby, which does not read the policy store, its leader's charter. Call it before
// FollowAdmissions. A leader ignores the call.
func (e *Engine) FollowCharter(c federation.Charter) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if r := e.role.Load(); r.epoch == 0 && r.settings != nil {
		e.admissions.follow(r.settings.Federation, c)
	}
}
