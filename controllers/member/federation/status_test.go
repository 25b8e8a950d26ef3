package federation

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/credentials"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/exposure"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	mesh "github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func member(name mesh.ClusterName, self bool) reconcile.MemberView {
	return reconcile.MemberView{Member: mesh.Member{Name: name}, Self: self}
}

func gateway(connected bool, trust map[mesh.ClusterName]string) reconcile.GatewayView {
	return reconcile.GatewayView{GatewayReport: table.GatewayReport{Instance: "gw-1", TrustErrors: trust}, Connected: connected}
}

func gatewaysFinding(v *reconcile.View) finding.Finding { return exposure.Addresses{}.Status(v).Ready }

func TestWhatTheEngineSeesIsToldByItsDocumentedReason(t *testing.T) {
	type say struct {
		OK, Pending bool
		Reason      string
	}
	two := []reconcile.MemberView{member("us-east", true), member("us-west", false)}
	for name, c := range map[string]struct {
		find func(*reconcile.View) finding.Finding
		view reconcile.View
		want say
	}{
		"store: no settings yet":   {credentials.StoreReady, reconcile.View{}, say{Reason: api.ReasonNotConfigured}},
		"store: away":              {credentials.StoreReady, reconcile.View{Configured: true, Store: reconcile.StoreStatus{Reason: "Unreachable"}}, say{Reason: api.ReasonUnreachable}},
		"store: went back":         {credentials.StoreReady, reconcile.View{Configured: true, Store: reconcile.StoreStatus{Reason: "Rewound"}}, say{Reason: api.ReasonRewound}},
		"store: full":              {credentials.StoreReady, reconcile.View{Configured: true, StoreSynced: true, Store: reconcile.StoreStatus{Connected: true, Reason: "NoSpace"}}, say{Reason: api.ReasonNoSpace}},
		"store: distrusted":        {credentials.StoreReady, reconcile.View{Configured: true, Store: reconcile.StoreStatus{Reason: "Untrusted"}}, say{Reason: api.ReasonUntrusted}},
		"store: lets us not in":    {credentials.StoreReady, reconcile.View{Configured: true, Store: reconcile.StoreStatus{Reason: "Forbidden"}}, say{Reason: api.ReasonUntrusted}},
		"store: being read":        {credentials.StoreReady, reconcile.View{Configured: true, Store: reconcile.StoreStatus{Reason: "NotSynced"}}, say{Pending: true, Reason: api.ReasonPending}},
		"store: read":              {credentials.StoreReady, reconcile.View{Configured: true, StoreSynced: true, Store: reconcile.StoreStatus{Connected: true, Reason: "Connected"}}, say{OK: true, Reason: api.ReasonConnected}},
		"gossip: no seat":          {gossipFinding, reconcile.View{}, say{Reason: api.ReasonNotRunning}},
		"gossip: no certificate":   {gossipFinding, reconcile.View{Gossip: reconcile.GossipStatus{Reason: "NoIdentity"}}, say{Reason: api.ReasonNoIdentity}},
		"gossip: only member":      {gossipFinding, reconcile.View{Gossip: reconcile.GossipStatus{Running: true}, Members: two[:1]}, say{OK: true, Reason: api.ReasonAlone}},
		"gossip: nobody answers":   {gossipFinding, reconcile.View{Gossip: reconcile.GossipStatus{Running: true}, Members: two}, say{Reason: api.ReasonNoPeerAlive}},
		"gossip: one answers":      {gossipFinding, reconcile.View{Gossip: reconcile.GossipStatus{Running: true, Alive: 1}, Members: two}, say{OK: true, Reason: api.ReasonJoined}},
		"gateways: none":           {gatewaysFinding, reconcile.View{}, say{Reason: api.ReasonNoGateway}},
		"gateways: gone":           {gatewaysFinding, reconcile.View{Gateways: []reconcile.GatewayView{gateway(false, nil)}}, say{Reason: api.ReasonNoGateway}},
		"gateways: connected":      {gatewaysFinding, reconcile.View{Gateways: []reconcile.GatewayView{gateway(true, nil)}}, say{OK: true, Reason: api.ReasonConnected}},
		"gateways: distrust":       {gatewaysFinding, reconcile.View{Gateways: []reconcile.GatewayView{gateway(true, map[mesh.ClusterName]string{"us-west": "unknown authority"})}}, say{Reason: api.ReasonGatewayUntrusted}},
		"registration: waits":      {registeredFinding, reconcile.View{Members: two[1:]}, say{Pending: true, Reason: api.ReasonPending}},
		"registration: fails":      {registeredFinding, reconcile.View{Registration: "the store is full"}, say{Pending: true, Reason: api.ReasonPending}},
		"registration: done":       {registeredFinding, reconcile.View{Members: two}, say{OK: true, Reason: api.ReasonRegistered}},
		"registration: name taken": {registeredFinding, reconcile.View{NameConflict: "taken", Members: two}, say{Reason: api.ReasonNameConflict}},
	} {
		got := c.find(&c.view)
		if diff := cmp.Diff(c.want, say{got.OK, got.Pending, got.Reason}); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestDistrustedPeerIsNamedWithTheGateway(t *testing.T) {
	got := gatewaysFinding(&reconcile.View{Gateways: []reconcile.GatewayView{gateway(true, map[mesh.ClusterName]string{"us-west": "unknown authority"})}})
	for _, word := range []string{"gw-1", "us-west", "unknown authority"} {
		if !strings.Contains(got.Message, word) {
			t.Errorf("%q does not name %s", got.Message, word)
		}
	}
}

func TestFirstConditionThatIsNotTrueSpeaksForAll(t *testing.T) {
	f := &api.MeshFederation{}
	all := []string{api.ConditionIdentityReady, api.ConditionPolicyStoreReady, api.ConditionRegistered, api.ConditionGatewaysReady, api.ConditionGossipReady}
	for _, kind := range all {
		finding.Finding{OK: true, Reason: "Fine"}.Write(f, kind)
	}
	if got := summary(f); !got.OK || got.Reason != api.ReasonReady {
		t.Errorf("all is well, and it says %+v", got)
	}
	for i := len(all) - 1; i >= 0; i-- {
		finding.Finding{Reason: "Broken", Message: "look at " + all[i]}.Write(f, all[i])
		summary(f).Write(f, api.ConditionReady)
		controllertest.Want(t, f.Status.Conditions, api.ConditionReady, metav1.ConditionFalse, "Broken", "look at "+all[i])
	}
}

// shown is what status.members says of one peer after each verdict, a minute apart.
func shown(verdicts ...mesh.Verdict) []api.MemberStatus {
	now := time.Now()
	c := &statusWriter{now: func() time.Time { return now }}
	f := &api.MeshFederation{}
	var out []api.MemberStatus
	for _, v := range verdicts {
		c.members(f, &reconcile.View{Members: []reconcile.MemberView{{Member: mesh.Member{Name: "us-west"}, Verdict: v}}})
		out = append(out, f.Status.Members[0])
		now = now.Add(time.Minute)
	}
	return out
}

func TestStalenessOfTheStoreIsExactWhileItIsAway(t *testing.T) {
	now := time.Now()
	c, f := &statusWriter{now: func() time.Time { return now }}, &api.MeshFederation{}
	if c.storeProven(f, reconcile.StoreStatus{}); f.Status.StoreProven != nil {
		t.Errorf("before it was ever read: %s", f.Status.StoreProven)
	}
	proved := now
	c.storeProven(f, reconcile.StoreStatus{Connected: true})
	first := f.Status.StoreProven
	now = now.Add(20 * time.Second)
	if c.storeProven(f, reconcile.StoreStatus{Connected: true}); f.Status.StoreProven != first {
		t.Error("status is written for the passing of time")
	}
	proved = now
	for range 3 { // an operator that restarts meanwhile keeps the age as well
		now = now.Add(20 * time.Minute)
		c.storeProven(f, reconcile.StoreStatus{Age: now.Sub(proved)})
		if off := f.Status.StoreProven.Sub(proved).Abs(); off > lostSlack {
			t.Errorf("%s after the last proof it is %s off", now.Sub(proved), off)
		}
	}
}

func TestAMemberThatHasProvedNothingHasNoLastProof(t *testing.T) {
	never := mesh.Verdict{Kind: mesh.Unknown, Reason: "NoProof"}
	for i, m := range shown(never, never) {
		if m.LastProof != nil {
			t.Errorf("look %d: proved at %s", i, m.LastProof)
		}
	}
	got := shown(mesh.Verdict{Kind: mesh.Reachable}, never, never)
	if got[0].LastProof == nil || got[2].LastProof != got[0].LastProof {
		t.Errorf("the last proof was at %s, and is told as %s", got[0].LastProof, got[2].LastProof)
	}
}

func TestTheCauseFollowsTheReasonAndNotTheAgesInItsWords(t *testing.T) {
	got := shown(
		mesh.Verdict{Kind: mesh.Unknown, Reason: "NoGateways", Cause: "it has registered no gateway"},
		mesh.Verdict{Kind: mesh.Unknown, Reason: "NoProof", Cause: "no tunnel has answered for 1m"},
		mesh.Verdict{Kind: mesh.Unknown, Reason: "NoProof", Cause: "no tunnel has answered for 2m"},
	)
	if got[1].Cause != "no tunnel has answered for 1m" || got[2].Cause != got[1].Cause {
		t.Errorf("told: %q, then %q", got[1].Cause, got[2].Cause)
	}
}

func TestStatusDoesNotFollowEveryRevisionOfTheStore(t *testing.T) {
	now := time.Now()
	c, f := &statusWriter{now: func() time.Time { return now }}, &api.MeshFederation{}
	var shown []int64
	for revision := range uint64(7) {
		c.members(f, &reconcile.View{StoreSynced: true, Store: reconcile.StoreStatus{Revision: revision + 1}})
		shown, now = append(shown, f.Status.StoreRevision), now.Add(time.Second)
	}
	if diff := cmp.Diff([]int64{1, 1, 1, 1, 1, 6, 6}, shown); diff != "" {
		t.Error(diff)
	}
}

func TestDistrustedPeersAreAlwaysListedInOneOrder(t *testing.T) {
	view := &reconcile.View{Gateways: []reconcile.GatewayView{gateway(true, map[mesh.ClusterName]string{"a": "x", "b": "y", "c": "z"})}}
	first := gatewaysFinding(view)
	for range 50 {
		if again := gatewaysFinding(view); again != first {
			t.Fatalf("the same view gives %q and %q", first.Message, again.Message)
		}
	}
}
