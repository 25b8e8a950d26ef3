package routefeed

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"google.golang.org/protobuf/proto"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

var (
	someRules = []access.Rule{{Clusters: []federation.ClusterName{"us-east"}, Regions: []federation.Region{"us"}, Callers: []access.Caller{{Namespace: "shop", ServiceAccount: "web"}}}}
	ownPod    = table.PodPort{Port: checkout, Pod: federation.PodID{Cluster: "eu-west", Name: "checkout-0"}}
)

// withRules has TCP, UDP and pod routes to the checkout service of its own cluster, and a service without rules.
func withRules(rules *access.Rules) table.Table {
	t := withUDP()
	t.Served[cart] = table.Served{Port: cart, Endpoints: []string{"10.1.0.6:8080"}, HTTP: true}
	t.Routes[cart] = table.Route{Port: cart, EgressPort: 20002, NeedsCallers: true}
	local := []table.Tier{{Targets: []table.Target{{Cluster: "eu-west", Weight: 1}}}}
	t.Routes[checkoutUDP] = table.Route{Port: checkoutUDP, EgressPort: 20009, Tiers: local}
	t.PodRoutes = map[table.PodPort]table.Route{ownPod: {Port: checkout, Pod: "checkout-0", EgressPort: 20010, Tiers: local}}
	if rules != nil {
		t.Access = map[federation.ServiceName]*access.Rules{checkout.Service: rules}
	}
	return t
}

func TestEveryChangeOfAccessRulesTravels(t *testing.T) {
	states := map[string]*access.Rules{
		"no rules":     nil,
		"audit":        access.Compile([]access.Policy{{Name: "p", Audit: true, Allow: someRules}}, false),
		"enforced":     access.Compile([]access.Policy{{Name: "p", Allow: someRules}}, false),
		"default deny": access.Compile(nil, true),
		"header":       access.Compile([]access.Policy{{Name: "p", Audit: true, CallerHeader: true, Allow: someRules}}, false),
	}
	check := func(name string, held *table.Table, msg *pb.OperatorMessage, want table.Table) {
		t.Helper()
		got, err := (&Client{}).next(held, msg)
		if d := cmp.Diff(want, got, cmpopts.EquateEmpty()); err != nil || d != "" {
			t.Errorf("%s: %v\n%s", name, err, d)
		}
	}
	for to, next := range states {
		kept, err := Encode(withRules(next))
		var whole pb.Table
		if err != nil || proto.Unmarshal(kept, &whole) != nil {
			t.Fatalf("%s cannot be kept: %v", to, err)
		}
		msg := &pb.OperatorMessage{Body: &pb.OperatorMessage_Full{Full: &whole}}
		check(to, nil, msg, withRules(next))
		for from, base := range states {
			held := withRules(base)
			held.Version.Sequence = 7
			msg := delta(held, withRules(next))
			check(from+" to "+to, &held, msg, withRules(next))
		}
	}
}

func TestAccessRulesMeanWhatTheyMeant(t *testing.T) {
	want := withRules(access.Compile([]access.Policy{{Name: "p", CallerHeader: true, Allow: someRules}, {Name: "q", Audit: true}}, true))
	var msg pb.OperatorMessage
	fixture(t, "operator-full-with-access", full(want), &msg)
	got, err := (&Client{}).next(nil, &msg)
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestARuleWithAConditionOfALaterVersionMatchesNobody(t *testing.T) {
	msg := accessToPB(checkout.Service, access.Compile([]access.Policy{{Name: "p", Allow: someRules}}, false))
	from := access.Source{Cluster: "us-east", Region: "us", Caller: someRules[0].Callers[0]}
	if !accessFromPB(msg).Decide(from).Allowed() {
		t.Fatal("the rule as it is does not match")
	}
	later(msg.GetPolicies()[0].GetAllow()[0])
	if accessFromPB(msg).Decide(from).Allowed() {
		t.Error("it still matches")
	}
}
