package engine

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

// What the federation was when this replica led last may be a month old.
func TestSecondReignDoesNotBeginWithWhatTheFirstOneKnew(t *testing.T) {
	r := ready(t)
	r.SetAPIServer(false)
	r.round()
	if !r.View().APIServerLost {
		t.Fatal("the first reign did not tell that its API server is lost")
	}
	r.StepDown()
	r.outdated()
	r.round()
	if v := r.View(); v.StoreSynced || len(v.Exports) != 0 {
		t.Errorf("as a standby it says %d exports, synced %t: controllers would act on it", len(v.Exports), v.StoreSynced)
	}
	r.Lead(9)
	r.round()
	if len(r.tables) != 1 {
		t.Error("a table of what was known then goes out under the newest epoch")
	}
	kept := state()
	kept.Kept = true
	delete(kept.Members, "us-west")
	r.onState(kept)
	r.round()
	if v := r.View(); len(v.Members) != 1 || len(r.tables) != 2 || v.StoreSynced || v.APIServerLost {
		t.Errorf("what the leader between has kept is not taken: %d members, %d tables, synced %t, API server lost %t",
			len(v.Members), len(r.tables), v.StoreSynced, v.APIServerLost)
	}
}

// What the one before it had left to ramp or to prove itself does not jump.
func TestANewLeaderGoesOnFromTheSharesThatItsGatewaysHold(t *testing.T) {
	r := ready(t)
	held := func(name string, epoch uint64, west uint16) {
		r.OnReport(table.GatewayReport{
			Instance: name, Applied: table.Version{Epoch: epoch, Sequence: 1},
			Unsettled: table.Unsettled{port: {"us-east": 1000 - west, "us-west": west}},
		})
	}
	held("gw-0", 6, 700)
	held("gw-1", 5, 100) // has missed the last tables
	r.round()
	var west uint16
	for _, tier := range r.tables[0].Routes[port].Tiers {
		for _, target := range tier.Targets {
			if target.Cluster == "us-west" {
				west = target.Share
			}
		}
	}
	if west != 700 {
		t.Errorf("us-west takes %d thousandths, want the 700 that it has", west)
	}
}

// The Lease was deleted, and epochs have begun anew: no table of ours counts at our gateways.
func TestGatewayThatHoldsANewerEpochsTableOutrunsItsLeader(t *testing.T) {
	r := ready(t)
	var seen []uint64
	r.deps.Superseded = func(epoch uint64) { seen = append(seen, epoch); r.StepDown() }
	report := table.GatewayReport{Instance: "gw-1", Applied: table.Version{Epoch: 7}}
	r.OnReport(report)
	report.Applied.Epoch = 57
	r.OnReport(report)
	r.OnReport(report)
	if len(seen) != 1 || seen[0] != 57 {
		t.Errorf("outrun by %v, want once by 57", seen)
	}
}

// Each of two leaders would else write over the other's registration, as fast as the store goes.
func TestLeaderDoesNotWriteOverItsSuccessorsRegistration(t *testing.T) {
	r := ready(t)
	var seen []uint64
	r.deps.Superseded = func(epoch uint64) { seen = append(seen, epoch) }
	r.store.session = &storeSession{client: new(policystore.Store)}
	s := state()
	own := s.Members["us-east"]
	own.Epoch, own.APIServerLost = 8, true
	s.Members["us-east"] = own
	r.onState(s)
	if r.store.registerSoon(t.Context(), r.gateways); r.store.register.busy {
		t.Error("it writes")
	}
	if len(seen) != 1 || seen[0] != 8 {
		t.Errorf("outrun by %v, want once by 8", seen)
	}
	own.InstanceID, own.Epoch = "uid-of-another", 9
	s.Members["us-east"] = own
	if r.onState(s); len(seen) != 1 {
		t.Error("the epoch of another cluster counts")
	}
}

func TestEngineThatHangsIsSeenToStandStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		r, tables := ready(t), 0
		r.deps.Publish = func(table.Table) {
			if tables++; tables > 1 {
				<-ctx.Done()
			}
		}
		if d := r.Still(); d != 0 {
			t.Errorf("still for %s before it has begun", d)
		}
		go func() { _ = r.Run(ctx) }()
		time.Sleep(time.Minute) // virtual
		if d := r.Still(); d > 2*r.cfg.Tick {
			t.Errorf("still for %s while it works", d)
		}
		r.SetEndpoints(checkout, map[uint16]reconcile.PortEndpoints{80: {}})
		time.Sleep(time.Minute)
		if d := r.Still(); d < 59*time.Second {
			t.Errorf("it hangs, and was still for %s", d)
		}
	})
}

// Run looks at the settings several times in a turn, and they may go in between.
func TestFederationIsLeftInTheMiddleOfATurn(t *testing.T) {
	r := ready(t)
	r.deps.Identity = identitytest.NewCA(t, "d").Source(identity.ID{TrustDomain: "d", Federation: "prod", Cluster: "us-east", Role: identity.RoleOperator})
	r.deps.ListenGossip = func() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }
	r.deps.Dial = func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed }
	r.mu.Lock()
	r.member.join(t.Context(), r.role.Load())
	seat := r.member.joined
	r.mu.Unlock()
	if seat == nil {
		t.Fatalf("no seat: %s", r.member.failure)
	}
	defer seat.stop()
	r.round()
	r.Unconfigure()
	r.round()
	if v := r.View(); v.Configured || len(v.Exports) != 0 {
		t.Errorf("it goes on in the federation that it has left: %+v", v.Gossip)
	}
}
