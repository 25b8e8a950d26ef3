package drill

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

// brownout asks for a fault of the pods in region-b.
func brownout(t *testing.T, kind federation.FaultKind) *rig {
	r := newRig(t)
	r.ask("d", "a", func(d *federation.Drill) {
		d.DrillSpec.Fault = federation.Fault{Kind: kind, Part: 1000}
		d.DrillSpec.Objectives.Errors = federation.Measure{Known: true, PerMille: 250}
	})
	return r
}

func (r *rig) wantMessage(part string) {
	r.t.Helper()
	if got := r.in.Runs["d"].Message; !strings.Contains(got, part) {
		r.t.Errorf("the message is %q, want %q in it", got, part)
	}
}

var injected = federation.FaultStatus{Drill: "d", Run: "1", Gateway: "gw-1", Means: federation.MeansInProcess}

func TestABrownoutPassesOnlyIfTheTargetHasInjectedIt(t *testing.T) {
	r := brownout(t, federation.FaultError)
	r.report("b", injected)
	r.tick(40)
	r.want("d", federation.DrillPassed, ReasonObjectivesMet)
	r.wantMessage("recovered within 800ms; 0 of 2000 requests failed")

	r = brownout(t, federation.FaultError)
	r.tick(40)
	r.want("d", federation.DrillFailed, ReasonNotMeasured)
}

func TestATrialOfTheIllClusterDoesNotEndABrownout(t *testing.T) {
	r := brownout(t, federation.FaultHang)
	r.report("b", injected)
	r.tick(4)
	r.reads["a"] = federation.DrillReading{From: "b", To: "b", Steady: time.Second, Connections: 100}
	r.tick(5)
	r.want("d", federation.DrillInjected, ReasonInjected)
	r.tick(30)
	r.want("d", federation.DrillFailed, ReasonNotSteady)
	r.wantMessage("requests went back to b")
}

func TestABrownoutWaitsForGatewaysToTrustTheTargetAgain(t *testing.T) {
	r := brownout(t, federation.FaultHang)
	r.reads["a"] = federation.DrillReading{From: "b", To: "c", Steady: time.Second, Connections: 100, FailbackFailed: 1}
	r.tick(80)
	r.want("d", federation.DrillRestoring, ReasonRestoring)
	r.tick(30)
	r.want("d", federation.DrillFailed, ReasonNotBack)
}

func TestABrownoutIsRefusedWithItsCause(t *testing.T) {
	rules := func(rules federation.Rules) func(*rig) {
		return func(r *rig) {
			p := &federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"}}
			p.Targets, p.Rules = []federation.ServiceName{cart.Service}, rules
			r.in.World.Inputs.Policies = []*federation.Policy{p}
		}
	}
	for says, c := range map[string]struct {
		edit   func(*rig)
		reason string
	}{
		"no healthy cluster would be left": {func(r *rig) { r.health("c", federation.Health{Total: 1}) }, ReasonNoHome},
		"objectives.maxErrorRate is 0%":    {func(r *rig) { r.in.Drills[0].DrillSpec.Objectives.Errors.PerMille = 0 }, ReasonOutOfReach},
		"degraded: Report":                 {rules(federation.Rules{Degraded: federation.DegradedReport}), ReasonOutOfReach},
		"mode: Advise":                     {rules(federation.Rules{Mode: federation.ModeAdvise}), ReasonOutOfReach},
		"or set degraded: Move":            {func(r *rig) { r.in.Drills[0].DrillSpec.Fault.Part = 300 }, ReasonOutOfReach},
		"set objectives.latencyP99 below 2s": {func(r *rig) {
			s := &r.in.Drills[0].DrillSpec
			s.Objectives.Recovery = 10 * time.Second
			s.Target.Service, s.Fault = cart.Service, federation.Fault{Kind: federation.FaultDelay, Delay: 2 * time.Second}
		}, ReasonOutOfReach},
		"session affinity": {func(r *rig) {
			r.in.World.Inputs.Exports[cart.Service][0].Properties = &federation.ServiceProperties{SessionAffinity: true}
		}, ReasonOutOfReach},
	} {
		t.Run(says, func(t *testing.T) {
			r := brownout(t, federation.FaultHang)
			c.edit(r)
			r.step()
			r.want("d", federation.DrillRefused, c.reason)
			r.wantMessage(says)
		})
	}
}

func TestTheTargetInjectsAFaultAtPodsAndTheOthersMeasure(t *testing.T) {
	for _, kind := range []federation.FaultKind{federation.FaultError, federation.FaultHang, federation.FaultDelay} {
		r := brownout(t, kind)
		run := federation.DrillRun{Phase: federation.DrillInjected, DrillSpec: r.in.Drills[0].DrillSpec}
		run.DrillSpec.Target.Service = cart.Service
		target, _ := Orders("b", run, r.in.Members)
		want := []federation.Cut{{Cluster: "a", Deaf: true, Service: cart.Service}, {Cluster: "c", Deaf: true, Service: cart.Service}}
		if d := cmp.Diff(want, target.Cuts); d != "" || !target.AtPods || target.Measure {
			t.Errorf("%s: the target's order is %+v\n%s", kind, target, d)
		}
		if caller, _ := Orders("a", run, r.in.Members); !caller.AtPods || !caller.Measure {
			t.Errorf("%s: a caller's order is %+v", kind, caller)
		}
	}
}

// Readings trail the fault by 5 s here. Requests fail for the first 4 s of it, or throughout.
func TestTheGuardJudgesTenSecondsOfRequestsThoughReadingsAreLate(t *testing.T) {
	for failing, want := range map[uint32]federation.DrillPhase{40: federation.DrillInjected, 1000: federation.DrillAborted} {
		r := brownout(t, federation.FaultHang)
		r.report("b", injected)
		spec := &r.in.Drills[0].DrillSpec
		spec.Duration, spec.Guards.MaxErrors = time.Minute, federation.Measure{Known: true, PerMille: 600}
		read := func(made uint32) {
			for name := range r.in.Members {
				r.reads[name] = federation.DrillReading{From: "b", Before: []uint32{10}, Connections: made, Failed: min(made, failing)}
			}
		}
		read(0)
		r.tick(4 + 5)
		for second := range uint32(13) {
			read(10 * (second + 1))
			r.tick(1)
		}
		if got := r.in.Runs["d"]; got.Phase != want {
			t.Errorf("%d failures: %s, %s", failing, got.Phase, got.Message)
		}
	}
}
