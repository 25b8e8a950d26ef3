package routing_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func ruledBy(rules federation.Rules) []*federation.Policy {
	return []*federation.Policy{{ID: federation.PolicyID{Namespace: "shop", Name: "p"}, PolicyVersion: federation.PolicyVersion{Targets: []federation.ServiceName{checkout}, Rules: rules}}}
}

// Each caller gets the first exporter of its own list that works and is not held, and every other member predicts that.
func TestEachCallerGetsWhatIsPredictedForIt(t *testing.T) {
	regions := []federation.Region{"us-east", "us-west", "eu-west"}
	some := rapid.SliceOfNDistinct(rapid.SampledFrom(regions), 1, 3, rapid.ID)
	rapid.Check(t, func(t *rapid.T) {
		in, rules := world(), federation.Rules{Regions: rapid.Permutation(regions).Draw(t, "top"), Unlisted: federation.UnlistedNever, HoldAfter: time.Minute}
		for range rapid.IntRange(0, federation.MaxCallerOrders).Draw(t, "entries") {
			rules.Callers = append(rules.Callers, federation.CallerOrder{From: federation.Wave{Regions: some.Draw(t, "from")}, Regions: some.Draw(t, "to")})
		}
		pick := rapid.SampledFrom(regions)
		caller, down, onHold := pick.Draw(t, "caller"), pick.Draw(t, "down"), pick.Draw(t, "held")
		name := federation.ClusterName(caller)
		in.Policies, in.Holds = ruledBy(rules), federation.Holds{checkout: {{Cluster: federation.ClusterName(onHold)}}}
		in.Health[federation.ClusterName(down)] = held(federation.ClusterName(down), 0)
		in.Members[name] = federation.Member{Name: name, Region: caller}

		order := rules.Regions
		if i := slices.IndexFunc(rules.Callers, func(o federation.CallerOrder) bool { return slices.Contains(o.From.Regions, caller) }); i >= 0 {
			order = rules.Callers[i].Regions
		}
		order = slices.DeleteFunc(slices.Clone(order), func(r federation.Region) bool { return r == down || r == "eu-west" })
		if len(order) > 1 && order[0] == onHold {
			order = order[1:]
		}
		want := append(order, "")[0]

		atlas := routing.NewAtlas(routing.Fleet{Inputs: in})
		predicted, _ := atlas.Settle(atlas.Inputs(name)).Decisions[port].Winner()
		in.Self = name
		if got, _ := routing.Decide(in, port).Winner(); predicted.Region != want || got.Region != want {
			t.Fatalf("predicted %q, got %q, want %q", predicted.Region, got.Region, want)
		}
	})
}

func TestADrainMovesAtItsOwnSpeeds(t *testing.T) {
	for _, mode := range []federation.Mode{federation.ModeAutomatic, federation.ModeManual} {
		in, router, now := world(), routing.Router{}, time.Duration(0)
		in.Policies = ruledBy(federation.Rules{Mode: mode, Spill: federation.Spill{Ramp: 10 * time.Minute}})
		after := func(d time.Duration, drains ...federation.Drain) (share uint16, connections time.Duration) {
			in.Drains = drains
			for end := now + d; now < end; now += 100 * time.Millisecond {
				router.Update(in, routing.News{}, now)
			}
			return router.Decisions()[port].Candidates[0].Share, time.Duration(router.Table().Routes[port].ConnectionDrain)
		}
		slow := federation.Drain{ID: federation.PolicyID{Name: "slow"}, Region: "us-east"}
		urgent, excepted := slow, slow
		urgent.Ramp, urgent.ReturnRamp, urgent.CloseAfter, excepted.Except = 2*time.Second, 20*time.Second, time.Minute, "shop/cart,shop/checkout"
		for i, step := range []struct {
			lasts       time.Duration
			drains      []federation.Drain
			share       uint16
			connections time.Duration
		}{
			{time.Minute, []federation.Drain{excepted}, 1000, 0}, {5 * time.Second, []federation.Drain{slow}, 900, 0},
			{2 * time.Second, []federation.Drain{slow, urgent}, 0, time.Minute}, {10 * time.Second, nil, 500, 0}, {10 * time.Second, nil, 1000, 0},
		} {
			if share, connections := after(step.lasts, step.drains...); share != step.share || connections != step.connections {
				t.Errorf("%s, step %d: a share of %d, and connections stay for %s", mode, i, share, connections)
			}
		}
	}
}

func TestRulesThatDoNothingAreNamed(t *testing.T) {
	in := world()
	in.Exports[checkout][0].Headless = true
	europe := federation.CallerOrder{From: federation.Wave{Regions: []federation.Region{"eu-west"}}}
	got := strings.Join(routing.Ineffective(ruledBy(federation.Rules{Callers: []federation.CallerOrder{europe, europe, {}}})[0], maps.Values(in.Members), in.Exports), "\n")
	for _, want := range []string{"headless shop/checkout", "callers[1] is hidden", "callers[2] matches no member"} {
		if !strings.Contains(got, want) || strings.Contains(got, "callers[0]") {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

func TestAHoldCountsWithADistantStandby(t *testing.T) {
	for _, mode := range []federation.Mode{federation.ModeAutomatic, federation.ModeManual} {
		f := spilling(func(r *federation.Rules) {
			r.Mode, r.HoldAfter, r.MaxAddedLatency, r.BeyondLatency = mode, time.Minute, 100*time.Millisecond, federation.BeyondServe
		})
		f.in.Verdicts["us-east"] = federation.Verdict{Kind: federation.Reachable, RTT: 64 * time.Millisecond}
		f.in.Verdicts["us-west"] = federation.Verdict{Kind: federation.Reachable, RTT: 146 * time.Millisecond}
		f.until(5 * time.Minute)
		if got := candidate(t, f.result.Decisions[port], "us-west"); got.Reason != routing.ReasonTooFar || !got.LastResort {
			t.Fatalf("%s: the standby is not too far: %+v", mode, got)
		}
		f.in.Holds = federation.Holds{checkout: {{Cluster: "us-east"}}}
		f.after(0)
		f.want(t, string(mode)+", held", 0, 1000)
		f.ready("us-west", 0, 10)
		f.after(0)
		f.want(t, string(mode)+", and the standby fails", 1000, 0)
	}
}

func TestADrainsReturnKeepsItsSpeedUnderANewLeader(t *testing.T) {
	for _, mode := range []federation.Mode{federation.ModeAutomatic, federation.ModeManual} {
		for _, ramp := range []time.Duration{routing.DefaultSpill.Ramp, 10 * time.Minute} {
			in, router, now := world(), new(routing.Router), time.Duration(0)
			in.Policies = ruledBy(federation.Rules{Mode: mode, Spill: federation.Spill{Ramp: time.Second, Dwell: time.Millisecond}})
			after := func(d time.Duration) uint16 {
				for end := now + d; now < end; now += ramp / 100 {
					router.Update(in, routing.News{}, now)
				}
				return router.Decisions()[port].Candidates[0].Share
			}
			in.Drains = []federation.Drain{{ID: federation.PolicyID{Name: "d"}, Region: "us-east", ReturnRamp: ramp}}
			after(time.Minute)
			in.Drains = nil
			before, table := after(ramp*3/10), router.Table()
			router = new(routing.Router)
			router.Adopt(table.Unsettled(), now)
			router.AdoptRamps(table.Ramps(table.Unsettled(), routing.DefaultSpill.Ramp))
			if then, last := after(ramp*3/10), after(ramp); before != 300 || then != 600 || last != 1000 {
				t.Errorf("%s, over %s: the shares are %d, %d and %d", mode, ramp, before, then, last)
			}
		}
	}
}
