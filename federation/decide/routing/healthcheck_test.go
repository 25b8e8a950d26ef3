package routing_test

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// fails sets the part of a cluster's endpoints that fail the health check, in thousandths.
func (f *fleet) fails(c federation.ClusterName, perMille uint16) {
	r := f.in.Health[c][port]
	r.Failing = federation.Measure{Known: true, PerMille: perMille}
	f.in.Health[c][port] = r
}

func defaultThreshold(r *federation.Rules) { r.Spill.Threshold = 0 }

func TestAFailingHealthCheckMovesTrafficOnlyAsFarAsAnotherClusterDoesBetter(t *testing.T) {
	type evidence struct {
		other federation.ClusterName
		moved uint16
	}
	for name, c := range map[string]struct {
		east, west uint16 // failing
		rules      func(*federation.Rules)
		also       func(*fleet)
		keeps      uint16    // us-east's share
		evidence   *evidence // nil is healthy
	}{
		"all pass":                 {keeps: 1000},
		"half fail":                {east: 500, keeps: 1000},
		"most fail":                {east: 800, keeps: 400, evidence: &evidence{"us-west", 600}},
		"all fail":                 {east: 1000, evidence: &evidence{"us-west", 1000}},
		"all fail everywhere":      {east: 1000, west: 1000, keeps: 1000, evidence: &evidence{}},
		"the other is little use":  {east: 900, west: 800, keeps: 1000, evidence: &evidence{}},
		"only the other has a pod": {east: 1000, west: 800, evidence: &evidence{"us-west", 1000}},
		"the other is half ill":    {east: 800, west: 500, keeps: 800, evidence: &evidence{"us-west", 200}},
		"the other has no check":   {east: 1000, also: func(f *fleet) { f.ready("us-west", 10, 10) }, keeps: 1000, evidence: &evidence{}},
		"the other is dead": {
			east: 1000, also: func(f *fleet) { f.in.Verdicts["us-west"] = federation.Verdict{Kind: federation.LinkDown} }, keeps: 1000, evidence: &evidence{},
		},
		"the other is drained": {
			east: 1000, also: func(f *fleet) {
				f.in.Drains = []federation.Drain{{ID: federation.PolicyID{Name: "d"}, Cluster: "us-west"}}
			}, evidence: &evidence{"us-west", 1000},
		},
		"the other is below the floor": {
			east: 1000, rules: func(r *federation.Rules) { r.Spill.Floor = 300 }, also: func(f *fleet) { f.ready("us-west", 1, 10); f.fails("us-west", 0) },
			evidence: &evidence{"us-west", 1000},
		},
		"residency forbids the other": {
			east: 1000, rules: func(r *federation.Rules) { r.Residency.DeniedRegions = []federation.Region{"us-west"} }, keeps: 1000, evidence: &evidence{},
			also: func(f *fleet) {
				f.in.Locations = map[federation.ClusterName]federation.Location{"us-east": {Region: "us-east"}, "us-west": {Region: "us-west"}, "eu-west": {Region: "eu-west"}}
			},
		},
		"it is the active cluster": {east: 1000, rules: func(r *federation.Rules) { r.Active.Cluster = "us-east" }, keeps: 1000, evidence: &evidence{}},
		"degraded: Report":         {east: 1000, rules: func(r *federation.Rules) { r.Degraded = federation.DegradedReport }, keeps: 1000, evidence: &evidence{other: "us-west"}},
		"mode: Manual":             {east: 1000, rules: func(r *federation.Rules) { r.Mode = federation.ModeManual }, keeps: 1000, evidence: &evidence{other: "us-west"}},
		"mode: Advise":             {east: 1000, rules: func(r *federation.Rules) { r.Mode = federation.ModeAdvise }, keeps: 1000, evidence: &evidence{other: "us-west"}},
		"the service has affinity": {
			east: 1000, evidence: &evidence{"us-west", 1000},
			also: func(f *fleet) {
				f.in.Exports[checkout][0].Properties = &federation.ServiceProperties{SessionAffinity: true}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := spilling(func(r *federation.Rules) {
				if defaultThreshold(r); c.rules != nil {
					c.rules(r)
				}
			})
			f.fails("us-east", c.east)
			f.fails("us-west", c.west)
			if c.also != nil {
				c.also(f)
			}
			f.until(time.Minute)
			f.want(t, "after a minute", c.keeps, 1000-c.keeps)
			want, reason := federation.Degradation{}, routing.ReasonHealthy
			if e := c.evidence; e != nil {
				want, reason = federation.Degradation{Symptom: federation.SymptomCheck, Here: c.east, Other: e.other, Moved: e.moved}, routing.ReasonDegraded
				if e.other != "" {
					want.There = c.west
				}
			}
			d := f.result.Decisions[port]
			if east := candidate(t, d, "us-east"); !east.In || east.Reason != reason || east.Degraded != want || east.LastResort != (c.keeps == 0) {
				t.Errorf("us-east is %s, in %t, last resort %t, with %#v; want %#v", east.Reason, east.In, east.LastResort, east.Degraded, want)
			}
			if d.Advised != (d.Mode == federation.ModeAdvise) {
				t.Errorf("advised: %t", d.Advised)
			}
		})
	}
}

func TestTrafficLeavesAFailingClusterInOneStepAndReturnsByTheRamp(t *testing.T) {
	f := spilling(defaultThreshold)
	f.fails("us-west", 0)
	f.fails("us-east", 1000)
	f.until(2 * time.Second)
	f.want(t, "2 s after the record", 0, 1000)
	d := f.result.Decisions[port]
	const says = "100 % of endpoints fail the health check in us-east, 0 % in us-west"
	if step := d.Steps(candidate(t, d, "us-east"))[routing.CheckHealth]; !strings.Contains(step.Value, says) || step.Instead != "its endpoints pass the health check" {
		t.Errorf("the step is %+v", step)
	}
	f.fails("us-east", 0)
	f.until(4 * time.Second)
	f.want(t, "within the dwell time", 0, 1000)
	f.until(12 * time.Second)
	f.want(t, "after the ramp", 1000, 0)
}

func TestASharedIllnessMovesNothingThoughClustersFindItASecondApart(t *testing.T) {
	f := spilling(defaultThreshold)
	for _, failing := range [][2]uint16{{0, 0}, {1000, 0}, {1000, 1000}, {1000, 0}, {0, 0}} {
		f.fails("us-east", failing[0])
		f.fails("us-west", failing[1])
		f.after(0)
		f.until(time.Second)
		f.want(t, "while the records differ", 1000, 0)
	}
}

func TestANewLeaderSendsNothingToAClusterWhoseCheckFails(t *testing.T) {
	f := spilling(defaultThreshold)
	f.fails("us-west", 0)
	f.fails("us-east", 1000)
	f.state = routing.State{}
	for range 20 {
		f.after(500 * time.Millisecond)
		f.want(t, "from the first decision on", 0, 1000)
	}
}

func TestTrafficThatLeavesAFailingClusterRespectsCapacity(t *testing.T) {
	dead, ill := loaded(800, 600, 100, nil), loaded(800, 600, 100, nil)
	dead.in.Verdicts["us-east"] = federation.Verdict{Kind: federation.LinkDown}
	dead.after(time.Second)
	ill.fails("us-west", 0)
	ill.fails("us-east", 1000)
	ill.until(2 * time.Second)
	if got, want := ill.shares(), dead.shares(); got["asia"] == 0 || got["asia"] != want["asia"] || got["us-west"] != want["us-west"] {
		t.Errorf("the shares are %v, and %v when us-east is dead", got, want)
	}
}
