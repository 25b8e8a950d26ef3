package reconcile

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// soleVoter is the leader in east, which has the store's only member, a neighbour in its region, and a member in west.
type soleVoter struct {
	round
	standing storeStanding
}

func newSoleVoter() *soleVoter {
	v := &soleVoter{}
	v.stored = &policystore.State{Members: map[federation.ClusterName]federation.Member{
		"east": {Region: "e"}, "east-2": {Region: "e"}, "west": {Region: "w"},
	}}
	v.self, v.Epoch, v.Store.State, v.now = "east", 1, v.stored, time.Minute
	v.Spec = &Spec{Cluster: "east", Region: "e", Voters: []federation.ClusterName{"east"}}
	return v
}

// after has one round, in which the store has just answered.
func (v *soleVoter) after(d time.Duration) {
	v.now += d
	v.Store.Client, v.Store.Asked = policystore.Status{Synced: true}, v.now
	for instance, g := range v.Gateways {
		g.Heard = v.now
		v.Gateways[instance] = g
	}
	v.standing.update(&v.round)
}

func (v *soleVoter) hears(c federation.ClusterName, r federation.Recovery) {
	v.Peers.Recoveries = map[federation.ClusterName]federation.Recovery{c: r}
}

// serves leaves it with leases, and with nobody to hear.
func (v *soleVoter) serves() {
	v.hears("west", federation.Recovery{})
	v.after(time.Second)
	v.Peers.Recoveries, v.Gateways = nil, Gateways{"g": {Connected: true, Report: table.GatewayReport{Leased: true}}}
}

func TestASoleVoterThatWasAwayGrantsNoLeaseUntilItHasHeard(t *testing.T) {
	recovery := federation.Recovery{Number: 1, Host: "west"}
	for name, tc := range map[string]struct {
		play func(*soleVoter)
		want string
	}{
		"it starts alone":                           {func(*soleVoter) {}, ReasonUnconfirmed},
		"it hears only its own region":              {func(v *soleVoter) { v.hears("east-2", federation.Recovery{}) }, ReasonUnconfirmed},
		"it hears another region":                   {func(v *soleVoter) { v.hears("west", federation.Recovery{}) }, ""},
		"the other region is lost":                  {(*soleVoter).serves, ""},
		"and then the leader changes":               {func(v *soleVoter) { v.serves(); v.Epoch++ }, ""},
		"or the whole cluster restarts":             {func(v *soleVoter) { v.serves(); v.Epoch, v.Gateways = 2, nil }, ReasonUnconfirmed},
		"or it is frozen, with a report on its way": {func(v *soleVoter) { v.serves(); v.after(time.Minute) }, ReasonUnconfirmed},
		"a person says so":                          {func(v *soleVoter) { v.after(time.Second); v.Spec.Recovery.Confirmation = "now" }, ""},
		"a person said so before":                   {func(v *soleVoter) { v.Spec.Recovery.Confirmation = "last year" }, ReasonUnconfirmed},
		"it has three voters":                       {func(v *soleVoter) { v.Spec.Voters = []federation.ClusterName{"east", "east-2", "west"} }, ""},
		"it hears of a recovery once": {func(v *soleVoter) {
			v.hears("west", recovery)
			v.after(time.Second)
			v.hears("west", federation.Recovery{})
			v.Epoch++
		}, ReasonRecovered},
		"an earlier leader has heard": {func(v *soleVoter) { v.serves(); v.Spec.Recovery.Heard = recovery }, ReasonRecovered},
		"it has joined after one":     {func(v *soleVoter) { v.stored.Charter.Recovered.Recovery = recovery; v.hears("west", recovery) }, ""},
		"it has recovered, as has west": {func(v *soleVoter) {
			v.Spec.Recovery.Joined.Recovery = federation.Recovery{Number: 1, Host: "east"}
			v.hears("west", recovery)
		}, ReasonRecovered},
		"it has recovered without all others": {func(v *soleVoter) {
			v.stored.Charter.Recovered = federation.Recovered{Number: 1, Host: "east", Lost: []federation.ClusterName{"east-2", "west"}}
		}, ""},
		"it is taken back, and still has the old store": {func(v *soleVoter) { v.serves(); v.Spec.Recovery.Joined.Recovery = recovery }, ReasonRecovered},
		"a peer would use up the numbers":               {func(v *soleVoter) { v.hears("west", federation.Recovery{Number: math.MaxUint32, Host: "west"}) }, ""},
	} {
		v := newSoleVoter()
		tc.play(v)
		for range 5 {
			if v.after(time.Second); v.standing.grants() != (tc.want == "") {
				t.Errorf("%s: it grants leases: %t", name, v.standing.grants())
			}
		}
		if v.standing.reason != tc.want {
			t.Errorf("%s: got the reason %q, want %q", name, v.standing.reason, tc.want)
		}
	}
}

func TestAMemberIsSilentOnlyIfNobodyHearsIt(t *testing.T) {
	for name, tc := range map[string]struct {
		member MemberView
		want   bool
	}{
		"its hosts refuse":    {MemberView{Verdict: federation.Verdict{Kind: federation.GatewayDown}}, true},
		"all fell silent":     {MemberView{Verdict: federation.Verdict{Kind: federation.Unknown, Age: time.Minute}}, true},
		"the leader is new":   {MemberView{Verdict: federation.Verdict{Kind: federation.Unknown, Age: time.Second}}, false},
		"another reaches it":  {MemberView{Verdict: federation.Verdict{Kind: federation.LinkDown, Reason: liveness.ReasonOthersReachIt}}, false},
		"its operator speaks": {MemberView{Verdict: federation.Verdict{Kind: federation.GatewayDown}, DialsUs: true}, false},
	} {
		if got := tc.member.Silent(); got != tc.want {
			t.Errorf("%s: silent is %t", name, got)
		}
	}
}

func TestTheHostOfARecoveryIsAnAuthorUntilACharterDismissesIt(t *testing.T) {
	type clusters = []federation.ClusterName
	recovered := federation.Recovered{Number: 1, Host: "west"}
	for name, tc := range map[string]struct {
		pinned  bool
		charter federation.Charter
		want    clusters
	}{
		"without a charter":     {false, federation.Charter{}, clusters{"east", "west"}},
		"under the old charter": {false, federation.Charter{Sequence: 3, Authors: clusters{"east"}}, clusters{"east", "west"}},
		"beside a fixed list":   {true, federation.Charter{Sequence: 1004, Authors: clusters{"east", "west"}, Recovered: recovered}, clusters{"east", "west"}},
		"dismissed":             {true, federation.Charter{Sequence: 1005, Authors: clusters{"east"}, Recovered: recovered}, clusters{"east"}},
	} {
		s := &Spec{Cluster: "other", Authors: clusters{"east"}, Initial: Initial{Authors: !tc.pinned}, Recovery: Recovery{Joined: recovered, Hosts: clusters{"west"}}}
		if got := s.Under(tc.charter).Authors; !slices.Equal(got, tc.want) {
			t.Errorf("%s: the authors are %v, want %v", name, got, tc.want)
		}
	}
}

func TestALossThatTakesTheStoresMajorityStopsEveryActiveCluster(t *testing.T) {
	db := federation.ServiceName{Namespace: "shop", Name: "db"}
	policy := &HeldPolicy{Holds: true, Policy: federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "db"}}}
	policy.Version.Targets, policy.Version.Active = []federation.ServiceName{db}, federation.Active{Cluster: "b", Lease: time.Minute}
	v := &View{Policies: []*HeldPolicy{policy}}
	for _, name := range []federation.ClusterName{"a", "b", "c"} {
		v.Members = append(v.Members, MemberView{Member: federation.Member{Name: name, Region: federation.Region(name)}})
	}
	for _, tc := range []struct {
		voters []federation.ClusterName
		lost   []routing.Loss
		want   string
	}{
		{[]federation.ClusterName{"a"}, []routing.Loss{{Region: "a"}}, "causewayctl recover --lost a --context b c"},
		{[]federation.ClusterName{"a"}, []routing.Loss{{Cluster: "c"}}, ""},
		{[]federation.ClusterName{"a"}, []routing.Loss{{Cluster: "a", Service: db}}, ""},
		{[]federation.ClusterName{"a", "b", "c"}, []routing.Loss{{Region: "a"}}, ""},
		{[]federation.ClusterName{"a", "b", "c"}, []routing.Loss{{Region: "a"}, {Cluster: "c"}}, "causewayctl recover --lost a,c --context b"},
		{nil, []routing.Loss{{Region: "a"}}, ""},
	} {
		v.Voters = tc.voters
		var impact explain.Impact
		outage := v.StoreOutage(tc.lost)
		if outage.Explain(&impact, db); impact.Recover != tc.want || (len(outage.Stopped) == 1) != (tc.want != "") {
			t.Errorf("voters %v without %v: %v stop, with %q; want %q", tc.voters, tc.lost, outage.Stopped, impact.Recover, tc.want)
		}
	}
}
