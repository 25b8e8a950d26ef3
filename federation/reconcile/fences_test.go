package reconcile

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

const testLease = 10 * time.Second

func fencePolicy(id federation.PolicyID, order uint64, c federation.ClusterName, promotion uint32) *federation.Policy {
	p := &federation.Policy{ID: id, Order: order}
	p.Targets, p.Active = []federation.ServiceName{checkout}, federation.Active{Cluster: c, Lease: testLease, Promotion: promotion}
	return p
}

func copyIn(author federation.ClusterName) federation.PolicyID {
	return federation.PolicyID{Origin: author, Namespace: checkout.Namespace, Name: "db"}
}

// newLeader is the new leader of us-east, which has served under promotion 2.
func newLeader(p *federation.Policy) *rig {
	r, st := ready(), stored()
	st.Policies = []*federation.Policy{p}
	st.Exports[checkout][0].Fence = federation.Fence{State: federation.FenceHeld, Term: 2, LastHeld: 2, Lease: testLease, Promotion: 2}
	st.Exports[checkout][1].Fence = federation.Fence{State: federation.FenceClosed, Term: 1, LastHeld: 1, Promotion: 2}
	r.store(st)
	return r
}

func TestWhatANewLeaderLacks(t *testing.T) {
	lacks := func(r *rig) federation.FenceLack { return r.step().View.Fences[checkout].Lacks }
	r := newLeader(fencePolicy(copyIn("us-east"), 1, "us-east", 2))
	r.report(table.GatewayReport{Instance: "gw-1"})
	if got := lacks(r); got != "" {
		t.Errorf("while its gateway has the last leader's lease: %q", got)
	}
	if r.now += testLease; lacks(r) != federation.LacksLease {
		t.Errorf("after that lease: %q", lacks(r))
	}
	if r.follows("gw-1", nil); lacks(r) != "" {
		t.Errorf("when its gateway follows: %q", lacks(r))
	}

	r = newLeader(fencePolicy(copyIn("us-east"), 1, "us-west", 3))
	if got := lacks(r); got != federation.LacksLease {
		t.Errorf("after another cluster's promotion, before it has heard its gateway: %q", got)
	}
	if r.now += time.Minute; lacks(r) != federation.LacksGateway {
		t.Errorf("without a gateway: %q", lacks(r))
	}
}

func TestAFailingPrimaryCheckClosesNoClusterThatServes(t *testing.T) {
	held := federation.Fence{State: federation.FenceHeld, Term: 2, LastHeld: 2, Lease: testLease, Promotion: 2}
	waiting := held
	waiting.Lacks = federation.LacksPrimary
	for name, c := range map[string]struct {
		stated          federation.Fence
		standby, serves bool
	}{
		"the first fence names the copy that serves": {serves: true},
		"the first fence names a waiting copy":       {standby: true},
		"a new leader of an open cluster":            {stated: held, serves: true},
		"a new leader of a waiting cluster":          {stated: waiting},
	} {
		r, st := ready(), stored()
		st.Policies = []*federation.Policy{fencePolicy(copyIn("us-east"), 1, "us-east", 2)}
		own := &st.Exports[checkout][0]
		own.Fence, own.Properties = c.stated, &federation.ServiceProperties{HasPrimaryCheck: true, Standby: c.standby}
		st.Exports[checkout][1].Fence = federation.Fence{State: federation.FenceClosed, Promotion: 2}
		r.store(st)
		for range 3 {
			r.step()
			if lease := r.fences.services[checkout].out.Lease; (lease > 0) != c.serves {
				t.Errorf("%s: the lease is %s", name, lease)
			}
			r.follows("gw-1", nil)
		}
	}
}

func TestTheFencesOfADroppedAuthor(t *testing.T) {
	kept := federation.KeptFenceOf("x", checkout)
	other := copyIn("x")
	other.Name = "other"
	heirs := fencePolicy(kept, 2, "b", 5)
	heirs.Heir = "y"
	for name, c := range map[string]struct {
		policies []*federation.Policy
		want     []federation.ClusterName
	}{
		"a counter":               {[]*federation.Policy{fencePolicy(copyIn("x"), 1, "b", 2)}, []federation.ClusterName{"b"}},
		"a kept fence":            {[]*federation.Policy{fencePolicy(kept, 1, "b", 2)}, []federation.ClusterName{"b"}},
		"the later of two":        {[]*federation.Policy{fencePolicy(copyIn("x"), 1, "a", 1), fencePolicy(other, 2, "b", 2), fencePolicy(kept, 3, "a", 1)}, []federation.ClusterName{"b"}},
		"an heir has a later one": {[]*federation.Policy{fencePolicy(copyIn("x"), 1, "a", 1), heirs}, nil},
	} {
		spec, st := &Spec{Cluster: "y"}, &policystore.State{Policies: c.policies}
		var got []federation.ClusterName
		for _, p := range spec.FencesOf(st, spec.Estate(st, nil, "x").Policies) {
			if got = append(got, p.Active.Cluster); p.ID != kept {
				t.Errorf("%s: %s stays", name, p.ID)
			}
		}
		if d := cmp.Diff(c.want, got); d != "" {
			t.Errorf("%s:\n%s", name, d)
		}
	}
}

func TestOfTwoHeirsCopiesTheLaterPromotionCounts(t *testing.T) {
	older, newer := fencePolicy(copyIn("x"), 1, "a", 1), fencePolicy(copyIn("x"), 2, "b", 2)
	older.Heir, newer.Heir = "y", "z"
	if got := new(Spec).policiesOf(&policystore.State{Inherited: []*federation.Policy{older, newer}}); len(got) != 1 || got[0] != newer {
		t.Errorf("%d count, the first with %+v", len(got), got[0].Active)
	}
}

func TestARevokedFenceStaysUntilEveryExporterHasLifted(t *testing.T) {
	id := federation.KeptFenceOf("us-east", checkout)
	spec := &Spec{Cluster: "us-east", Charter: federation.Charter{Revoked: []federation.Revocation{{Origin: id.Origin, Namespace: id.Namespace, Name: id.Name, Order: 1}}}}
	for name, c := range map[string]struct {
		stated uint32
		anew   bool
		stays  bool
	}{
		"all have lifted":           {},
		"one has not":               {stated: 2, stays: true},
		"one has read a lost later": {stated: 3, stays: true},
		"the service is fenced":     {stated: 1, anew: true},
	} {
		st := stored()
		st.Policies, st.Exports[checkout][1].Fence.Promotion = []*federation.Policy{fencePolicy(id, 1, "us-west", 2)}, c.stated
		if c.anew {
			st.Policies = append(st.Policies, fencePolicy(copyIn("us-west"), 2, "us-west", 1))
		}
		var f succession
		f.apply(spec, &st)
		_, swept := f.revoked[id]
		if inherited := len(spec.Estate(&st, nil, "us-east").Policies) > 0; swept == c.stays || inherited != c.stays {
			t.Errorf("%s: swept %t, inherited %t", name, swept, inherited)
		}
	}
}

func TestTheGatewaysOfAStandbyRefuseItsCalls(t *testing.T) {
	r, st := ready(), stored()
	st.Exports[checkout][0].Properties = &federation.ServiceProperties{Standby: true}
	r.store(st)
	got := r.step().Table
	if fence := got.Served[federation.ServicePort{Service: checkout, Port: 80}].Fence; !fence.On || fence.Lease != 0 {
		t.Errorf("%+v", got.Served)
	}
}
