package routing_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// scoped is a policy that reaches checkout.
func scoped(scope federation.PolicyScope, name string, order uint64, rules federation.Rules) *federation.Policy {
	p := &federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: name}, Order: order, Scope: scope, Generation: 1, Rules: rules}
	switch scope {
	case federation.ScopeName:
		p.Targets = []federation.ServiceName{port.Service}
	case federation.ScopeLabels:
		p.Labels = map[string]string{"tier": "front"}
	case federation.ScopeFederation:
		p.ID = federation.DefaultsOf(federation.ClusterName(name))
	case federation.ScopeNamespace, federation.ScopeUnknown:
	}
	return p
}

func rulingUnder(policies ...*federation.Policy) routing.Ruling {
	return routing.Rule(policies, port.Service, []federation.Export{{Labels: map[string]string{"tier": "front"}}})
}

func timeout(d time.Duration) federation.Rules {
	return federation.Rules{HTTP: federation.HTTPPolicy{Timeout: d}}
}

func TestATimeoutChangesOnlyTheTimeout(t *testing.T) {
	in := world()
	in.Egress = map[federation.ServicePort]routing.EgressPort{port: {Port: 20000, AppProtocol: "http"}}
	platform := scoped(federation.ScopeNamespace, "platform", 1, federation.Rules{Regions: []federation.Region{"us-west"}, Unlisted: federation.UnlistedNever})
	var router routing.Router
	for _, policies := range [][]*federation.Policy{{platform}, {platform, scoped(federation.ScopeName, "team", 2, timeout(time.Second))}} {
		in.Policies = policies
		router.Update(in, routing.News{}, time.Hour)
		route := router.Table().Routes[port]
		if len(route.Tiers) != 1 || route.Tiers[0].Region != "us-west" || route.Rule != platform.ID.String() || route.HTTP.Timeout != time.Duration(len(policies)-1)*time.Second {
			t.Errorf("under %d policies: %+v", len(policies), route)
		}
	}
}

// anyValues has a value for every setting. Different numbers give different values.
func anyValues(n uint16) federation.Rules {
	d, i := time.Duration(n)*time.Second, int(n%2)
	return federation.Rules{
		Regions: []federation.Region{federation.Region(fmt.Sprint("r", n))}, Unlisted: []federation.Unlisted{"", federation.UnlistedNever}[i],
		OnPartition: []federation.PartitionPolicy{federation.PartitionKeep, federation.PartitionWithdraw}[i], MaxRecordAge: d, MaxAddedLatency: d,
		Spill: federation.Spill{Threshold: n, Floor: n, Ramp: d, Dwell: d}, Mode: []federation.Mode{federation.ModeAutomatic, federation.ModeManual}[i],
		Objectives: federation.Objectives{Availability: uint32(n), LatencyP99: d, Responses: i == 0}, Priority: []federation.Priority{federation.PriorityNormal, federation.PriorityLow}[i],
		HTTP: federation.HTTPPolicy{
			Timeout: d, PerTryTimeout: d, Retries: &federation.HTTPRetries{Backoff: d}, Session: federation.HTTPSession{Header: fmt.Sprint("h", n)},
			Reads: federation.ReadsOf([]federation.HTTPRead{{Path: fmt.Sprint("/", n)}}),
		},
		SilenceTimeout: d, FailureCodes: []int{400 + int(n)}, ConnectionDrain: federation.ConnectionDrain(d), HoldAfter: d,
		Degraded: []federation.DegradedAction{federation.DegradedMoveOnFailure, federation.DegradedReport}[i], Near: []federation.ServiceName{appService(fmt.Sprint("s", n))},
	}
}

func TestPropertyAPolicyChangesOnlyWhatItSets(t *testing.T) {
	all := slices.Collect(federation.Settings())
	scopes := rapid.SampledFrom([]federation.PolicyScope{federation.ScopeName, federation.ScopeLabels, federation.ScopeNamespace})
	rapid.Check(t, func(t *rapid.T) {
		draw := func(n uint16, scope federation.PolicyScope, settings ...federation.Setting) *federation.Policy {
			var rules federation.Rules
			for _, s := range settings {
				if rapid.IntRange(0, 3).Draw(t, "resets") == 3 {
					rules.Reset = append(rules.Reset, s)
				} else {
					rules.Take(s, new(anyValues(n)))
				}
				if !rules.Sets(s) {
					t.Fatalf("anyValues lacks %s", s)
				}
			}
			return scoped(scope, fmt.Sprint("p", n), uint64(n), rules)
		}
		some := rapid.SliceOfDistinct(rapid.SampledFrom(all), rapid.ID)
		policies := []*federation.Policy{draw(1, federation.ScopeFederation, some.Draw(t, "settings")...)}
		for n := range rapid.Uint16Range(0, 5).Draw(t, "policies") {
			policies = append(policies, draw(2+n, scopes.Draw(t, "scope"), some.Draw(t, "settings")...))
		}
		one := rapid.SampledFrom(all).Draw(t, "the one")
		added := draw(9, scopes.Draw(t, "scope"), one)
		outranked := slices.ContainsFunc(policies, func(p *federation.Policy) bool { return p.Scope <= added.Scope && p.Sets(one) })
		before, after := rulingUnder(policies...), rulingUnder(append(policies, added)...)
		for _, s := range all {
			want, from := new(before.Rules()).Only(s), before.From(s)
			if s == one && !outranked {
				want, from = added.Only(s), added
			}
			if got := new(after.Rules()).Only(s); !got.SameRules(want) || after.From(s) != from {
				t.Fatalf("a policy with only %s makes %s %q, want %q", one, s, got.Words(), want.Words())
			}
		}
	})
}

func TestOnlyTheSameSettingIsContested(t *testing.T) {
	west := federation.Rules{Regions: []federation.Region{"us-west"}}
	both := timeout(2 * time.Second)
	both.Regions = west.Regions
	older := scoped(federation.ScopeName, "older", 1, timeout(time.Second))
	if p := scoped(federation.ScopeName, "p", 2, west); rulingUnder(older, p).Contest(p).Rival != nil {
		t.Error("an order conflicts with a timeout")
	}
	p := scoped(federation.ScopeName, "p", 2, both)
	if c := rulingUnder(older, p).Contest(p); c.Rival != older || !c.Applies || !slices.Equal(c.Lost, []federation.Setting{federation.SettingTimeout}) {
		t.Errorf("with another timeout: %+v", c)
	}
	// An undo in the first author must not be filled in from another author's copy.
	p.ID = federation.PolicyID{Origin: "us-west", Namespace: "shop", Name: "older"}
	if ruling := rulingUnder(older, p); ruling.Contest(p).Rival != older || ruling.Contest(p).Applies || len(ruling.Rules().Regions) > 0 {
		t.Errorf("as a copy: %+v", ruling.Contest(p))
	}
}

func TestAStoredDemoteSetsNothing(t *testing.T) {
	platform := scoped(federation.ScopeNamespace, "platform", 1, federation.Rules{OnPartition: federation.PartitionWithdraw})
	team := scoped(federation.ScopeName, "team", 2, federation.Rules{OnPartition: federation.PartitionDemote})
	if got := rulingUnder(platform, team).Rules().OnPartition; got != federation.PartitionWithdraw {
		t.Errorf("onPartition is %s", got)
	}
}

func TestAClashHasAWinnerAndNamesBothPolicies(t *testing.T) {
	active := federation.Rules{Active: federation.Active{Cluster: "us-east"}}
	for want, c := range map[string]struct{ broad, narrow federation.Rules }{
		"active of us-east:shop/team overrides near of us-east:shop/platform":                     {nearTo("db"), active},
		"active of us-east:shop/team overrides failback of us-east:shop/platform":                 {federation.Rules{HoldAfter: time.Minute}, active},
		"http.timeout of us-east:shop/platform overrides http.perTryTimeout of us-east:shop/team": {timeout(time.Second), federation.Rules{HTTP: federation.HTTPPolicy{PerTryTimeout: time.Minute}}},
		"spill.floor of us-east:shop/platform overrides spill.threshold of us-east:shop/team":     {federation.Rules{Spill: federation.Spill{Floor: 400}}, federation.Rules{Spill: federation.Spill{Threshold: 200}}},
		"": {federation.Rules{Near: []federation.ServiceName{port.Service}, Regions: []federation.Region{"us-west"}, Unlisted: federation.UnlistedNever}, active},
	} {
		ruling := rulingUnder(scoped(federation.ScopeNamespace, "platform", 1, c.broad), scoped(federation.ScopeName, "team", 2, c.narrow))
		for _, p := range ruling.Policies {
			if got := strings.Join(ruling.Clashes(port.Service, p.ID), "; "); !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s is told %q, want %q", p.ID, got, want)
			}
		}
		if rules := ruling.Rules(); c.narrow.Active.IsSet() && !rules.SameRules(active) {
			t.Errorf("beside an active cluster, %q hold", rules.Words())
		}
	}
}

func TestAnEditOfAPolicyThatGivesAServiceNothingEndsNoDwellTime(t *testing.T) {
	a := newChain(func(r map[string]*federation.Rules) { r["back"].Spill.Dwell = time.Minute })
	for _, ready := range []uint32{0, 2} {
		a.pods("back", "us-east", ready, 0)
		a.pass(time.Second)
	}
	a.in.Policies = append(slices.Clip(a.in.Policies), scoped(federation.ScopeNamespace, "platform", 1<<62, federation.Rules{Spill: federation.Spill{Dwell: time.Second}}))
	if a.pass(30 * time.Second); a.home("back") != 0 {
		t.Errorf("%d of the calls are back during the dwell time", a.home("back"))
	}
}

// BenchmarkInherit resolves services that each have a policy, below one for their namespace and the federation's defaults.
func BenchmarkInherit(b *testing.B) {
	for _, n := range []int{500, 5000} {
		platform := scoped(federation.ScopeNamespace, "platform", 2, federation.Rules{HoldAfter: time.Minute})
		policies := []*federation.Policy{scoped(federation.ScopeFederation, "us-east", 1, anyValues(1)), platform}
		exports := map[federation.ServiceName][]federation.Export{}
		for i := range n {
			p := scoped(federation.ScopeName, fmt.Sprint("s", i), uint64(3+i), timeout(time.Second)) //nolint:gosec // a count
			p.Targets = []federation.ServiceName{appService(p.ID.Name)}
			policies, exports[p.Targets[0]] = append(policies, p), []federation.Export{{}}
		}
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				for _, ruling := range routing.Rulings(platform, policies, exports) {
					if ruling.Rules().HoldAfter != time.Minute {
						b.Fatal("a service has not inherited")
					}
				}
			}
		})
	}
}
