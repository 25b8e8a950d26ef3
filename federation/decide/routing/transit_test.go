package routing_test

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestACutOffClusterIsReachedThroughTheNearestRelayThatThePolicyAllows(t *testing.T) {
	for name, c := range map[string]struct {
		rules          federation.Rules
		verdict        federation.VerdictKind
		reason         routing.Reason
		via            federation.ClusterName
		in, lastResort bool
	}{
		"by default":               {verdict: federation.LinkDown, reason: routing.ReasonRelayed, via: "us-west", in: true, lastResort: true},
		"the link is back":         {verdict: federation.Reachable, reason: routing.ReasonHealthy, in: true},
		"onPartition: Keep":        {rules: federation.Rules{OnPartition: federation.PartitionKeep}, verdict: federation.LinkDown, reason: routing.ReasonRelayed, via: "us-west", in: true},
		"onPartition: Withdraw":    {rules: federation.Rules{OnPartition: federation.PartitionWithdraw}, verdict: federation.LinkDown, reason: routing.ReasonPartitioned},
		"the nearest is forbidden": {rules: denying("us-west"), verdict: federation.LinkDown, reason: routing.ReasonRelayed, via: "ap-south", in: true, lastResort: true},
		"all are forbidden":        {rules: denying("us-west", "ap-south"), verdict: federation.LinkDown, reason: routing.ReasonPathDead, in: true, lastResort: true},
	} {
		in := ordered(func(p *federation.Policy) { p.Rules = c.rules })
		in.Members["ap-south"] = federation.Member{Name: "ap-south", Region: "ap-south", Transit: true}
		in.Locations = map[federation.ClusterName]federation.Location{}
		for name, m := range in.Members {
			in.Locations[name] = federation.Location{Region: m.Region}
		}
		in.Verdicts["us-east"] = federation.Verdict{Kind: c.verdict}
		in.Relays = map[federation.ClusterName][]federation.ClusterName{"us-east": {"us-west", "ap-south"}}
		if got := candidate(t, routing.Decide(in, port), "us-east"); got.Reason != c.reason || got.Via != c.via || got.In != c.in || got.LastResort != c.lastResort {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func denying(regions ...federation.Region) federation.Rules {
	return federation.Rules{Residency: federation.Residency{DeniedRegions: regions}}
}

func TestARelayedClusterComesAfterADirectOneAndBeforeADeadOne(t *testing.T) {
	for west, want := range map[federation.VerdictKind]federation.ClusterName{federation.Reachable: "us-west", federation.ClusterDown: "us-east"} {
		in := ordered(func(p *federation.Policy) { p.Regions = []federation.Region{"us-west", "us-east"} })
		if west == federation.Reachable {
			in = ordered(func(*federation.Policy) {})
		}
		in.Members["ap-south"] = federation.Member{Name: "ap-south", Region: "ap-south", Transit: true}
		in.Verdicts["us-east"], in.Verdicts["us-west"] = federation.Verdict{Kind: federation.LinkDown}, federation.Verdict{Kind: west}
		in.Relays = map[federation.ClusterName][]federation.ClusterName{"us-east": {"ap-south"}}
		result, _ := routing.Compute(in, routing.State{}, 0)
		if got := candidate(t, routing.Decide(in, port), want); got.Want == 0 || !result.Table.Peers["ap-south"].Transit || result.Table.Transit {
			t.Errorf("us-west is %s: %+v, in %+v", west, got, result.Table)
		}
	}
}
