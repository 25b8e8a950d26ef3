package drill

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestADrillGoesFromBaselineToItsReport(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.step()
	r.want("region", federation.DrillBaseline, ReasonBeginsAfter)
	r.tick(3)
	r.want("region", federation.DrillInjected, ReasonInjected)
	r.tick(19)
	r.want("region", federation.DrillInjected, ReasonInjected)
	r.tick(1)
	r.want("region", federation.DrillRestoring, ReasonRestoring)
	r.tick(4)
	r.want("region", federation.DrillPassed, ReasonObjectivesMet)
	if got := r.in.Runs["region"]; len(got.Readings) != 2 || got.Readings[0].Client != "a" || got.Readings[1].Client != "c" {
		t.Errorf("clients of a and c have measured, not %+v", got.Readings)
	}
	was := r.revision
	r.tick(30)
	if r.revision != was {
		t.Error("a run that has ended is written again")
	}
}

func TestAnotherRunKeepsTheEndsOfThoseBefore(t *testing.T) {
	r := newRig(t)
	d := r.ask("region", "a", nil)
	r.tick(40)
	d.Run = "2"
	r.tick(40)
	r.want("region", federation.DrillPassed, ReasonObjectivesMet)
	if h := r.in.Runs["region"].History; len(h) != 1 || h[0].Run != "1" || h[0].Recovery != 800*time.Millisecond || h[0].Connections != 2000 {
		t.Errorf("history is %+v", h)
	}
}

func TestObjectivesThatAreMissedFailTheDrill(t *testing.T) {
	for reason, edit := range map[string]func(*federation.DrillSpec, *federation.DrillReading){
		ReasonRecovery: func(s *federation.DrillSpec, _ *federation.DrillReading) {
			s.Objectives.Recovery = 700 * time.Millisecond
		},
		ReasonErrors: func(s *federation.DrillSpec, r *federation.DrillReading) {
			s.Objectives.Errors = federation.Measure{Known: true}
			r.Failed = 1
		},
		ReasonLatency: func(s *federation.DrillSpec, r *federation.DrillReading) {
			s.Objectives.Latency = 10 * time.Millisecond
			r.Latency = 11 * time.Millisecond
		},
		ReasonNotBack:     func(_ *federation.DrillSpec, r *federation.DrillReading) { r.FailbackFailed = 1 },
		ReasonNotSteady:   func(_ *federation.DrillSpec, r *federation.DrillReading) { r.Steady = 0 },
		ReasonNotMeasured: func(_ *federation.DrillSpec, r *federation.DrillReading) { r.Connections = 0 },
	} {
		t.Run(reason, func(t *testing.T) {
			r := newRig(t)
			reading := federation.DrillReading{From: "b", To: "c", Steady: 800 * time.Millisecond, Connections: 1000}
			d := r.ask("region", "a", nil)
			edit(&d.DrillSpec, &reading)
			r.tick(4)
			r.reads["c"] = reading
			r.tick(60)
			r.want("region", federation.DrillFailed, reason)
		})
	}
}

// A kernel may refuse the filter, and nobody notices a fault that is not there.
func TestAFaultWithoutEffectIsNoPass(t *testing.T) {
	for name, kind := range map[string]federation.FaultKind{ReasonFaultFailed: federation.FaultBlackHole, ReasonObjectivesMet: federation.FaultDelay} {
		r := newRig(t)
		r.ask("region", "a", func(d *federation.Drill) { d.DrillSpec.Fault.Kind = kind })
		r.tick(4)
		r.reads["c"] = federation.DrillReading{From: "b", To: "b", Connections: 1000, Steady: time.Millisecond}
		r.tick(50)
		if got := r.in.Runs["region"]; got.Reason != name {
			t.Errorf("%s: %s, %s", kind, got.Reason, got.Message)
		}
	}
}

// More clients and services are measured than a run has room for.
func TestTheWorstReadingsAreJudgedAndKept(t *testing.T) {
	for want, worst := range map[string]federation.DrillReading{
		ReasonNotSteady: {Injected: true, Lifted: true, Connections: 10}, ReasonNotMeasured: {Connections: 10},
	} {
		r := newRig(t)
		r.ask("region", "a", nil)
		r.step()
		run := r.in.Runs["region"]
		w := watch{run: run.Run, since: map[federation.DrillPhase]time.Duration{federation.DrillRestoring: 0}, readings: map[reader]federation.DrillReading{}}
		for n := range federation.MaxDrillReadings + 1 {
			at := reader{"z", federation.ServicePort{Service: cart.Service, Port: uint16(n)}} //nolint:gosec // a few
			w.readings[at] = federation.DrillReading{Client: "z", Service: at.service, Injected: true, Lifted: true, Connections: 10, Steady: time.Second, Failback: time.Second}
		}
		worst.Client, worst.Service = "zz", cart
		w.readings[reader{"zz", cart}] = worst
		run.Phase = federation.DrillRestoring
		c := change{in: r.in, now: time.Second, requests: r.in.Drills, run: run, known: true, watch: w}
		if put, _ := c.step(); len(put.Readings) != 8 || put.Readings[0].Client != "zz" { // each second all clusters read them
			t.Errorf("while it is under way there are %d readings, the first %+v", len(put.Readings), put.Readings[0])
		}
		c.now = time.Minute
		put, _ := c.step()
		if put.Reason != want || len(put.Readings) != federation.MaxDrillReadings || put.Readings[0].Client != "zz" {
			t.Errorf("%s (%s), with %d readings, the first %+v", put.Reason, put.Message, len(put.Readings), put.Readings[0])
		}
	}
}

func TestConnectionsThatFailOnTheWayBackAreErrors(t *testing.T) {
	reading := federation.DrillReading{Injected: true, Lifted: true, Steady: time.Second, Connections: 1000, Failback: time.Second, FailbackFailed: 1}
	for most, want := range map[uint16]string{0: ReasonErrors, 1: ReasonObjectivesMet} {
		spec := federation.DrillSpec{Objectives: federation.DrillObjectives{Errors: federation.Measure{Known: true, PerMille: most}}}
		if _, reason, message := Judge(spec, nil, []federation.DrillReading{reading}); reason != want {
			t.Errorf("%d‰ allowed: %s, %s", most, reason, message)
		}
	}
}

func TestWhatIsOnlyWorseNeedsNoRecovery(t *testing.T) {
	for want, recovery := range map[string]time.Duration{ReasonObjectivesMet: 0, ReasonNotSteady: time.Second} {
		r := newRig(t)
		r.ask("region", "a", func(d *federation.Drill) {
			d.DrillSpec.Fault, d.DrillSpec.Objectives.Recovery = federation.Fault{Kind: federation.FaultCapacity, Part: 500}, recovery
		})
		r.tick(4)
		r.reads["c"] = federation.DrillReading{From: "b", To: "b", Connections: 1000} // half of them at the second try
		r.tick(36)
		if got := r.in.Runs["region"]; got.Reason != want {
			t.Errorf("with a recovery of %s: %s, %s", recovery, got.Reason, got.Message)
		}
	}
}

func TestARunEndsOnceWhatItBrokeIsBack(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.tick(10)
	r.in.Verdicts["b"] = federation.Verdict{Kind: federation.LinkDown}
	r.tick(20)
	r.want("region", federation.DrillRestoring, ReasonRestoring)
	r.in.Verdicts["b"] = federation.Verdict{Kind: federation.Reachable}
	r.tick(1)
	r.want("region", federation.DrillPassed, ReasonObjectivesMet)
}

// Others may serve well all the while: nobody would notice the fault.
func TestARegionThatIsReallyDownPassesNoDrill(t *testing.T) {
	down := federation.Verdict{Kind: federation.ClusterDown}
	r := newRig(t)
	r.in.Verdicts["b"] = down
	r.ask("region", "a", nil)
	r.step()
	r.want("region", federation.DrillRefused, ReasonRealFault)

	r = newRig(t)
	r.ask("region", "a", nil)
	r.tick(1)
	r.in.Verdicts["b"] = down // before the fault
	r.tick(1)
	r.want("region", federation.DrillAborted, ReasonRealFault)

	r = newRig(t)
	r.ask("region", "a", nil)
	r.tick(10)
	r.in.Verdicts["b"] = down // and stays so
	r.tick(60)
	r.want("region", federation.DrillFailed, ReasonNotBack)
}

// A policy may let it wait, and move slowly.
func TestTrafficIsWatchedUntilItIsHome(t *testing.T) {
	for _, ramp := range []time.Duration{time.Second, time.Minute} {
		r := newRig(t)
		r.in.World.Inputs.Policies = []*federation.Policy{{PolicyVersion: federation.PolicyVersion{
			Targets: []federation.ServiceName{cart.Service}, Rules: federation.Rules{Spill: federation.Spill{Dwell: 4 * time.Second, Ramp: ramp}},
		}}}
		r.ask("region", "a", nil)
		r.tick(10)
		r.reads["c"] = federation.DrillReading{From: "b", To: "c", Steady: time.Second, Connections: 1000, FailbackFailed: 1}
		r.tick(13 + int((restoring+ramp)/time.Second))
		r.want("region", federation.DrillRestoring, ReasonRestoring)
		r.tick(5)
		r.want("region", federation.DrillFailed, ReasonNotBack)
	}
}

func TestDrillOnTheLastHealthyRegionIsRefused(t *testing.T) {
	r := newRig(t)
	r.health("c", federation.Health{Total: 1}) // nothing is ready there
	r.ask("region", "a", nil)
	r.step()
	r.want("region", federation.DrillRefused, ReasonNoHome)
	r.ask("forced", "a", func(d *federation.Drill) { d.DrillSpec.Force = true })
	r.step()
	r.want("forced", federation.DrillBaseline, ReasonBeginsAfter)
}

func TestUnknownTargetsAreRefused(t *testing.T) {
	for name, target := range map[string]federation.DrillTarget{
		"region": {Region: "mars"}, "cluster": {Cluster: "mars"}, "gateway": {Cluster: "b", Gateway: "gw-9"},
		"from": {From: "mars", To: "b"}, "to": {From: "b", To: "mars"},
	} {
		r := newRig(t)
		r.ask(name, "a", func(d *federation.Drill) { d.DrillSpec.Target, d.DrillSpec.Force = target, true })
		r.step()
		r.want(name, federation.DrillRefused, ReasonUnknownTarget)
	}
}

func TestOverlappingDrillsAreRefused(t *testing.T) {
	r := newRig(t)
	r.ask("first", "a", nil)
	r.ask("same-moment", "b", func(d *federation.Drill) { d.DrillSpec.Force = true })
	r.step()
	r.want("first", federation.DrillBaseline, ReasonBeginsAfter)
	r.want("same-moment", federation.DrillRefused, ReasonOverlaps)
	r.tick(10)
	r.ask("later", "c", nil)
	r.step()
	r.want("later", federation.DrillRefused, ReasonOverlaps)
}

// What one takes away the other must not count on.
func TestTwoDrillsTogetherLeaveEveryServiceAHome(t *testing.T) {
	second := func(region federation.Region) func(*federation.Drill) {
		return func(d *federation.Drill) {
			d.DrillSpec.Target.Region, d.DrillSpec.Guards.Concurrent, d.DrillSpec.Guards.BlastRadius = region, 2, 100
		}
	}
	for name, edit := range map[string]func(*federation.Drill){
		"regions": func(*federation.Drill) {}, "one service in both": func(d *federation.Drill) { d.DrillSpec.Target.Service = cart.Service },
	} {
		for _, later := range []int{0, 10} {
			r := newRig(t)
			edit(r.ask("b", "a", second("region-b")))
			r.tick(later)
			edit(r.ask("c", "a", second("region-c")))
			r.step()
			if got := r.in.Runs["c"]; got.Reason != ReasonNoHome || !r.in.Runs["b"].Phase.Active() {
				t.Errorf("%s, %d s later: %s, %s", name, later, got.Reason, got.Message)
			}
		}
	}
}

func TestADirectionIsNotBrokenWhenOneOfItsEndsHasNoOtherHome(t *testing.T) {
	link := func(from, to federation.ClusterName) func(*federation.Drill) {
		return func(d *federation.Drill) {
			d.DrillSpec.Target, d.DrillSpec.Guards.Concurrent = federation.DrillTarget{From: from, To: to}, 2
		}
	}
	for name, test := range map[string]struct {
		from, to federation.ClusterName
		dead     federation.ClusterName // serves nothing
		beside   func(*federation.Drill)
		want     string
	}{
		"another one serves":       {"a", "b", "", nil, ReasonBeginsAfter},
		"who is not heard":         {"a", "b", "c", nil, ReasonNoHome},
		"who hears no answer":      {"b", "a", "c", nil, ReasonNoHome},
		"another drill has it too": {"a", "b", "", link("a", "c"), ReasonNoHome},
	} {
		r := newRig(t)
		if test.dead != "" {
			r.health(test.dead, federation.Health{Total: 1})
		}
		if test.beside != nil {
			r.ask("beside", "a", test.beside)
			r.step()
		}
		r.ask("link", "a", link(test.from, test.to))
		r.step()
		if got := r.in.Runs["link"]; got.Reason != test.want {
			t.Errorf("%s: %s, %s", name, got.Reason, got.Message)
		}
	}
}

func TestTwoDrillsTogetherKeepToTheBlastRadius(t *testing.T) {
	r := newRig(t)
	for name, target := range map[string]federation.DrillTarget{
		"1st": {Cluster: "c", ControlPlane: federation.PartGossip}, // takes nobody's traffic
		"2nd": {Region: "region-a"}, "3rd": {Region: "region-b"},
	} {
		r.ask(name, "a", func(d *federation.Drill) { d.DrillSpec.Target, d.DrillSpec.Guards.Concurrent = target, 3 })
	}
	r.step()
	r.want("1st", federation.DrillBaseline, ReasonBeginsAfter)
	r.want("2nd", federation.DrillBaseline, ReasonBeginsAfter)
	r.want("3rd", federation.DrillRefused, ReasonBlastRadius)
}

func TestTheLastGatewaysOfACluster(t *testing.T) {
	r := newRig(t)
	r.health("c", federation.Health{Total: 1}) // only b serves
	for n, want := range []string{ReasonBeginsAfter, ReasonNoHome} {
		name := "gw-" + string(rune('1'+n))
		r.ask(name, "a", func(d *federation.Drill) {
			d.DrillSpec.Target, d.DrillSpec.Guards.Concurrent = federation.DrillTarget{Cluster: "b", Gateway: name}, 2
		})
		r.step()
		if got := r.in.Runs[name]; got.Reason != want {
			t.Errorf("%s: %s, %s", name, got.Reason, got.Message)
		}
	}
}

func TestDrillsLongerThanAllowedAreRefused(t *testing.T) {
	r := newRig(t)
	r.ask("long", "a", func(d *federation.Drill) { d.DrillSpec.Duration, d.DrillSpec.Force = federation.MaxDrill+1, true })
	r.ask("store", "a", func(d *federation.Drill) { // nothing could end it early
		d.DrillSpec.Duration, d.DrillSpec.Target.ControlPlane = federation.MaxStoreDrill+1, federation.PartPolicyStore
	})
	r.step()
	r.want("long", federation.DrillRefused, ReasonTooLong)
	r.want("store", federation.DrillRefused, ReasonTooLong)
}

func TestCoordinatorKilledEndsTheDrill(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.tick(10)
	_, pulse := Pulse{}.Feel(r.in.Runs)
	if alive, _ := pulse.Feel(r.in.Runs); len(alive) != 0 {
		t.Error("a coordinator that says nothing is taken to live")
	}
	r.state = State{} // another one takes the office
	r.step()
	r.want("region", federation.DrillAborted, ReasonCoordinatorLost)
	r.tick(20)
	r.want("region", federation.DrillAborted, ReasonCoordinatorLost)
}

func TestNodeClockMovedChangesNoDrill(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.tick(10)
	for _, jump := range []time.Duration{24 * time.Hour, -72 * time.Hour} {
		r.in.Wall = r.in.Wall.Add(jump)
		r.tick(2)
		r.want("region", federation.DrillInjected, ReasonInjected)
	}
	r.tick(20)
	r.want("region", federation.DrillPassed, ReasonObjectivesMet)
}

func TestDrillAppliedInTwoClustersAtOnceRunsOnce(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.ask("region", "c", nil)
	r.tick(40)
	r.want("region", federation.DrillPassed, ReasonObjectivesMet)
	r.in.Drills = r.in.Drills[1:] // the owner's goes, the other still asks for what has been run
	r.tick(5)
	if got := r.in.Runs["region"]; len(got.History) != 0 || !got.Began.Equal(noon.Add(time.Second)) {
		t.Errorf("it has run again: %+v", got)
	}
}

func TestAnotherSpecUnderTheSameNameDoesNotDisturbARun(t *testing.T) {
	r := newRig(t)
	r.ask("region", "c", nil)
	r.tick(5)
	r.ask("region", "a", func(d *federation.Drill) { d.Run, d.DrillSpec.Target.Region = "other", "region-a" })
	r.tick(35)
	r.want("region", federation.DrillPassed, ReasonObjectivesMet)
}

func TestGuardsEndADrill(t *testing.T) {
	for reason, disturb := range map[string]func(*rig){
		ReasonRealFault: func(r *rig) { r.in.Verdicts["c"] = federation.Verdict{Kind: federation.LinkDown} },
		ReasonErrorBudget: func(r *rig) {
			p := r.in.Presence["c"]
			p.Calls = []federation.ServiceCalls{{Service: cart.Service, Errors: federation.Measure{Known: true, PerMille: 251}}}
			r.in.Presence["c"] = p
		},
		ReasonBudget:   func(r *rig) { r.burn("c", cart.Service) },
		ReasonByAuthor: func(r *rig) { r.in.Drills[0].Abort = r.in.Drills[0].Run },
		ReasonChanged:  func(r *rig) { r.in.Drills[0].DrillSpec.Duration++ },
	} {
		t.Run(reason, func(t *testing.T) {
			r := newRig(t)
			r.ask("region", "a", nil)
			r.tick(10)
			disturb(r)
			r.step()
			r.want("region", federation.DrillAborted, reason)
		})
	}
}

func TestCallsThatFailWithoutADrillsDoingDoNotEndIt(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	p := r.in.Presence["c"]
	p.Calls = []federation.ServiceCalls{{Service: federation.ServiceName{Namespace: "shop", Name: "forgotten"}, Errors: federation.Measure{Known: true, PerMille: 1000}}}
	r.in.Presence["c"] = p
	r.tick(10)
	r.want("region", federation.DrillInjected, ReasonInjected)
}

func TestAUDPServiceThatWasDownBeforeDoesNotEndADrill(t *testing.T) {
	r := newRig(t)
	dns, port := federation.ServiceName{Namespace: "shop", Name: "dns"}, federation.ExportedPort{Port: 53, Protocol: federation.UDP}
	r.ask("region", "a", nil)
	r.tick(10)
	in := &r.in.World.Inputs
	in.Exports[dns] = []federation.Export{{Cluster: "b", Service: dns, Ports: []federation.ExportedPort{port}}}
	in.Health["b"][port.Of(dns)] = federation.HeldRecord{HealthRecord: federation.Health{Total: 1}.Record("b", port.Of(dns), federation.Version{Epoch: 1, Sequence: 1})}
	p := r.in.Presence["c"]
	p.Calls = []federation.ServiceCalls{{Service: dns, Errors: federation.Measure{Known: true, PerMille: 1000}}}
	r.in.Presence["c"] = p
	r.step()
	r.want("region", federation.DrillInjected, ReasonInjected)
}

// The clusters can all be reached, and the drill keeps the healthy region away.
func TestADrillEndsWhenThePodsThatTookOverDie(t *testing.T) {
	for _, force := range []bool{false, true} {
		r := newRig(t)
		r.ask("region", "a", func(d *federation.Drill) { d.DrillSpec.Force = force })
		r.tick(10)
		r.health("c", federation.Health{Total: 1})
		r.step()
		r.want("region", federation.DrillAborted, ReasonRealFault)
	}
	r := newRig(t)
	r.health("c", federation.Health{Total: 1}) // its author knows
	r.ask("region", "a", func(d *federation.Drill) { d.DrillSpec.Force = true })
	r.tick(10)
	r.want("region", federation.DrillInjected, ReasonInjected)
}

// Few real clients may call a service; those of the measurement do.
func TestADrillEndsWhenWhatItMeasuresFails(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", func(d *federation.Drill) { d.DrillSpec.Duration = time.Minute })
	r.tick(4)
	fails := func(seconds int, part uint32) {
		for range seconds {
			now := r.reads["c"]
			now.From, now.Connections, now.Failed = "b", now.Connections+100, now.Failed+part
			r.reads["c"] = now
			r.tick(1)
		}
	}
	fails(25, 20)
	r.want("region", federation.DrillInjected, ReasonInjected)
	fails(20, 50)
	r.want("region", federation.DrillAborted, ReasonErrorBudget)
}

func TestWhatAnAbortedDrillBrokeIsGivenTimeToComeBack(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.tick(10)
	r.in.Verdicts["b"] = federation.Verdict{Kind: federation.LinkDown}
	r.in.Drills[0].Abort = "1"
	r.tick(1)
	r.want("region", federation.DrillAborted, ReasonByAuthor)
	r.ask("soon", "a", nil)
	r.tick(1)
	r.want("soon", federation.DrillRefused, ReasonOverlaps)
	r.tick(45)
	r.ask("late", "a", nil)
	r.tick(1)
	r.want("late", federation.DrillRefused, ReasonRealFault)
}

func TestNoDrillBeginsWhileAnErrorBudgetBurns(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.step()
	r.want("region", federation.DrillBaseline, ReasonBeginsAfter)
	r.burn("c", cart.Service) // told once the service is measured
	r.step()
	r.want("region", federation.DrillRefused, ReasonBudget)
	r.ask("at-once", "a", func(d *federation.Drill) { d.DrillSpec.Force = true })
	r.step()
	r.want("at-once", federation.DrillRefused, ReasonBudget)
	r.ask("of-another-service", "a", func(d *federation.Drill) {
		d.DrillSpec.Target.Service = federation.ServiceName{Namespace: "shop", Name: "search"}
		r.in.World.Inputs.Exports[d.DrillSpec.Target.Service] = []federation.Export{{Cluster: "b", Service: d.DrillSpec.Target.Service}}
		d.DrillSpec.Force = true
	})
	r.step()
	r.want("of-another-service", federation.DrillBaseline, ReasonBeginsAfter)
}

func TestSilentOperatorsThatNoDrillConcernsAreARealFault(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.tick(10)
	delete(r.in.Presence, "c")
	r.step()
	r.want("region", federation.DrillAborted, ReasonRealFault)
}

func TestADrillDoesNotBegin(t *testing.T) {
	for reason, edit := range map[string]func(*rig, *federation.DrillSpec){
		ReasonQuietHours: func(_ *rig, s *federation.DrillSpec) {
			s.Guards.Quiet = []federation.QuietHours{{From: 22 * 60, To: 12*60 + 1}} // past midnight, up to just after noon
		},
		ReasonBlastRadius: func(_ *rig, s *federation.DrillSpec) { s.Guards.BlastRadius = 33 },
		ReasonRealFault: func(r *rig, _ *federation.DrillSpec) {
			r.in.Verdicts["c"] = federation.Verdict{Kind: federation.ClusterDown}
		},
		ReasonOutOfReach: func(_ *rig, s *federation.DrillSpec) { s.Objectives.Recovery = 500 * time.Millisecond },
		ReasonCapacity: func(r *rig, _ *federation.DrillSpec) {
			for _, c := range []federation.ClusterName{"b", "c"} {
				r.health(c, federation.Health{Ready: 1, Total: 1, Capacity: 1, Load: federation.Measure{Known: true, PerMille: 600}})
			}
		},
	} {
		t.Run(reason, func(t *testing.T) {
			r := newRig(t)
			edit(r, &r.ask("region", "a", nil).DrillSpec)
			r.step()
			r.want("region", federation.DrillRefused, reason)
		})
	}
}

func TestNothingIsBrokenWhereConnectionsFailAlready(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	for n := range uint32(16) {
		r.reads["c"] = federation.DrillReading{From: "b", Failed: 1 + n/4}
		r.tick(1)
		if r.in.Runs["region"].Phase == federation.DrillInjected {
			t.Fatalf("broken after %d s", n)
		}
	}
	r.want("region", federation.DrillRefused, ReasonUnhealthy)
}

// A busy machine may stand still for a moment.
func TestAFaultWaitsUntilNothingFailsWithoutIt(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.tick(2)
	r.reads["c"] = federation.DrillReading{From: "b", Failed: 1}
	r.tick(5)
	r.want("region", federation.DrillBaseline, ReasonBeginsAfter)
	r.tick(1)
	r.want("region", federation.DrillInjected, ReasonInjected)
}

func TestDryRunEndsWithThePreflight(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", func(d *federation.Drill) { d.DrillSpec.DryRun = true })
	r.step()
	r.want("region", federation.DrillSimulated, ReasonWouldPass)
}

func TestADrillThatNobodyAsksForIsForgotten(t *testing.T) {
	r := newRig(t)
	r.ask("region", "a", nil)
	r.tick(10)
	r.in.Drills = nil
	r.step()
	if len(r.in.Runs) != 0 {
		t.Errorf("still there: %+v", r.in.Runs)
	}
}

func TestADrillThatTakesThePolicyStoreIsLedByAnother(t *testing.T) {
	r := newRig(t)
	r.ask("store", "a", func(d *federation.Drill) {
		d.DrillSpec.Target = federation.DrillTarget{Cluster: "a", ControlPlane: federation.PartPolicyStore}
	})
	if d, _ := Step(r.in, r.now, r.state); !d.Resign || len(d.Put) != 0 {
		t.Errorf("the coordinator goes on: %+v", d)
	}
	r.in.Runs["other"] = federation.DrillRun{Name: "other", Phase: federation.DrillInjected}
	if d, _ := Step(r.in, r.now, r.state); d.Resign {
		t.Error("the coordinator leaves another drill alone")
	}
	delete(r.in.Runs, "other")
	r.in.Self = "b"
	r.step()
	r.want("store", federation.DrillBaseline, ReasonBeginsAfter)
	r.tick(5)
	r.want("store", federation.DrillInjected, ReasonInjected)
	delete(r.in.Presence, "a") // its lease is gone with its store
	r.step()
	r.want("store", federation.DrillInjected, ReasonInjected)
	if run := r.in.Runs["store"]; !Severs("a", run, r.in.Members) || Severs("b", run, r.in.Members) {
		t.Error("others than the target lose their store")
	}
}
