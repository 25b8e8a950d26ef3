package liveness_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
)

const (
	young = time.Second
	old   = time.Minute
	never = -time.Second
)

func path(state table.PathState, changes ...func(*table.PathReport)) table.PathReport {
	p := table.PathReport{Address: "10.0.0.1:15443", State: state, RTT: 60 * time.Millisecond, Silence: 100 * time.Millisecond, Cause: "cause"}
	if state == table.PathDown {
		p.Silence = 20 * time.Second
	}
	for _, change := range changes {
		change(&p)
	}
	return p
}

func refused(p *table.PathReport)  { p.Refused = true }
func hung(p *table.PathReport)     { p.Hung = true }
func unheard(p *table.PathReport)  { p.Unheard = true }
func draining(p *table.PathReport) { p.Draining = true }
func stale(p *table.PathReport)    { p.Silence = liveness.ProofMaxAge + 1 }

// since is a path that has been silent for so long.
func since(d time.Duration) table.PathReport {
	return path(table.PathDown, func(p *table.PathReport) { p.Silence = d })
}

// dying is the evidence of one that fell silent so long ago, with all that it has.
func dying(d time.Duration) liveness.Evidence {
	return with(gone(since(d)), func(e *liveness.Evidence) { e.Owner.Age = d })
}

func told(l federation.Leg, ago time.Duration) federation.Leg {
	l.Age = ago
	return l
}

var (
	up, down, unknown = path(table.PathUp), path(table.PathDown), path(table.PathUnknown)
	reaches           = federation.Leg{From: "west", To: "x", Up: true}
	findsDead         = federation.Leg{From: "west", To: "x", Down: true}
)

// speaking is the evidence of a peer whose control plane is well.
func speaking(paths ...table.PathReport) liveness.Evidence {
	return liveness.Evidence{Self: "us", Others: 2, Paths: paths, Member: liveness.MemberAlive, Owner: liveness.Owner{Age: young}}
}

// gone is the evidence of one whose control plane is silent.
func gone(paths ...table.PathReport) liveness.Evidence {
	e := speaking(paths...)
	e.Member, e.Owner.Age = liveness.MemberDead, old
	return e
}

func with(e liveness.Evidence, change func(*liveness.Evidence)) liveness.Evidence {
	change(&e)
	return e
}

func hinted(e liveness.Evidence, legs ...federation.Leg) liveness.Evidence {
	e.Legs = legs
	return e
}

func aged(l federation.Leg) federation.Leg {
	l.Age = liveness.HintMaxAge + 1
	return l
}

// The package's truth table, a row or more for each of its rows.
func TestTruthTable(t *testing.T) {
	for name, c := range map[string]struct {
		evidence liveness.Evidence
		kind     federation.VerdictKind
		reason   string
	}{
		"all well":                           {speaking(up, up), federation.Reachable, liveness.ReasonAnswers},
		"one gateway is enough":              {speaking(down, up), federation.Reachable, liveness.ReasonAnswers},
		"first moments":                      {with(speaking(up), func(e *liveness.Evidence) { e.Member, e.Owner.Age = liveness.MemberUnknown, never }), federation.Reachable, liveness.ReasonAnswers},
		"all gateways drain":                 {speaking(path(table.PathUp, draining), down), federation.Draining, liveness.ReasonDraining},
		"one gateway drains":                 {speaking(path(table.PathUp, draining), up), federation.Reachable, liveness.ReasonAnswers},
		"API server lost":                    {with(speaking(up), func(e *liveness.Evidence) { e.Owner.APIServerLost = true }), federation.ControlPlaneDown, liveness.ReasonAPIServerLost},
		"API server lost, then the operator": {with(speaking(up), func(e *liveness.Evidence) { e.Owner = liveness.Owner{Age: old, APIServerLost: true} }), federation.ControlPlaneDown, liveness.ReasonOwnerSilent},
		"a late beat in a large federation": {with(speaking(up), func(e *liveness.Evidence) {
			e.Owner = liveness.Owner{Age: liveness.StatementMaxAge + 1, Slack: time.Second}
		}), federation.Reachable, liveness.ReasonAnswers},
		"operator silent, its lease stands": {with(speaking(up), func(e *liveness.Evidence) { e.Owner = liveness.Owner{Age: old, Leased: true} }), federation.Reachable, liveness.ReasonGossipCut},
		"gossip lost it, its lease stands": {with(speaking(up), func(e *liveness.Evidence) {
			e.Member, e.Owner = liveness.MemberDead, liveness.Owner{Age: never, Leased: true}
		}), federation.Reachable, liveness.ReasonGossipCut},
		"API server lost, only the lease stands": {with(speaking(up), func(e *liveness.Evidence) { e.Owner = liveness.Owner{Age: old, APIServerLost: true, Leased: true} }), federation.ControlPlaneDown, liveness.ReasonAPIServerLost},
		"operator silent":                        {with(speaking(up), func(e *liveness.Evidence) { e.Owner.Age = old }), federation.ControlPlaneDown, liveness.ReasonOwnerSilent},
		"operator left the gossip":               {with(speaking(up), func(e *liveness.Evidence) { e.Member, e.Owner.Age = liveness.MemberDead, never }), federation.ControlPlaneDown, liveness.ReasonLeftGossip},
		"gossip loses it, it speaks":             {with(speaking(up), func(e *liveness.Evidence) { e.Member = liveness.MemberDead }), federation.Reachable, liveness.ReasonAnswers},
		"hosts refuse":                           {gone(path(table.PathDown, refused), path(table.PathDown, refused)), federation.GatewayDown, liveness.ReasonRefused},
		"hosts answer, gateways hang":            {speaking(path(table.PathDown, hung), path(table.PathDown, hung)), federation.GatewayDown, liveness.ReasonHung},
		"one refuses, one hangs":                 {gone(path(table.PathDown, refused), path(table.PathDown, hung)), federation.GatewayDown, liveness.ReasonHung},
		"one refuses, one silent":                {gone(path(table.PathDown, refused), down), federation.ClusterDown, liveness.ReasonNobodyReachesIt},
		"they do not hear us":                    {speaking(path(table.PathDown, unheard), down), federation.LinkDown, liveness.ReasonTheyDoNotHearUs},
		"they did not hear us, and died":         {gone(path(table.PathDown, unheard), down), federation.ClusterDown, liveness.ReasonNobodyReachesIt},
		"they do not hear us, others reach it":   {hinted(gone(path(table.PathDown, unheard)), reaches), federation.LinkDown, liveness.ReasonTheyDoNotHearUs},
		"we do not hear them":                    {hinted(speaking(down), federation.Leg{From: "x", To: "us", Down: true, Unheard: true}), federation.LinkDown, liveness.ReasonWeDoNotHearThem},
		"what they said of us is old":            {hinted(speaking(down), aged(federation.Leg{From: "x", To: "us", Down: true, Unheard: true})), federation.LinkDown, liveness.ReasonSilent},
		"others reach it":                        {hinted(gone(down), reaches), federation.LinkDown, liveness.ReasonOthersReachIt},
		"it reaches us, says it":                 {hinted(speaking(down), federation.Leg{From: "x", To: "us", Up: true}), federation.LinkDown, liveness.ReasonSilent},
		"others reached it long ago":             {hinted(gone(down), aged(reaches)), federation.ClusterDown, liveness.ReasonNobodyReachesIt},
		"another has not noticed its death yet":  {hinted(dying(3*time.Second), reaches, findsDead), federation.LinkDown, liveness.ReasonSilent},
		"another reached it, and died with it":   {hinted(dying(6*time.Second), told(reaches, 6*time.Second)), federation.ClusterDown, liveness.ReasonNobodyReachesIt},
		"it died, all have noticed":              {hinted(dying(3*time.Second), findsDead), federation.ClusterDown, liveness.ReasonNobodyReachesIt},
		"it was heard two seconds ago":           {hinted(dying(2*time.Second), findsDead), federation.LinkDown, liveness.ReasonSilent},
		"path silent, gossip silent":             {gone(down, down), federation.ClusterDown, liveness.ReasonNobodyReachesIt},
		"path silent, others too, it speaks":     {hinted(speaking(down), findsDead), federation.GatewayDown, liveness.ReasonNobodyReachesIt},
		"path silent, others too, it does not": {hinted(with(gone(down), func(e *liveness.Evidence) { e.Member = liveness.MemberSuspect }), findsDead),
			federation.ClusterDown, liveness.ReasonNobodyReachesIt},
		"path silent, gossip hears it":         {speaking(down, down), federation.LinkDown, liveness.ReasonSilent},
		"not probed":                           {speaking(unknown), federation.Unknown, liveness.ReasonNoProof},
		"one undecided keeps it from the dead": {gone(unknown, down), federation.Unknown, liveness.ReasonNoProof},
		"the proof is old":                     {speaking(path(table.PathUp, stale)), federation.Unknown, liveness.ReasonNoProof},
		"no gateway reports":                   {speaking(), federation.Unknown, liveness.ReasonNoReport},
		"it has no gateway":                    {with(speaking(), func(e *liveness.Evidence) { e.Unregistered = true }), federation.Unknown, liveness.ReasonNoGateways},
	} {
		held := liveness.Judge(map[federation.ClusterName]liveness.Evidence{"x": c.evidence, "other": speaking(up)}, nil, time.Minute)
		if got := held["x"]; got.Kind != c.kind || got.Reason != c.reason || got.Cause == "" {
			t.Errorf("%s: %s, %s (%s), want %s, %s", name, got.Kind, got.Reason, got.Cause, c.kind, c.reason)
		}
	}
}

func TestAllSilentAtOnceMeansSuspectYourself(t *testing.T) {
	just := path(table.PathDown, func(p *table.PathReport) { p.Silence = time.Second }) // what b's owner said was said before
	held := liveness.Judge(map[federation.ClusterName]liveness.Evidence{"a": gone(down), "b": speaking(just)}, nil, 0)
	for name, h := range held {
		if h.Kind != federation.Unknown || !strings.Contains(h.Cause, "suspects its own network") || h.Agree != 0 {
			t.Errorf("%s: %s (%s), %d agree", name, h.Kind, h.Cause, h.Agree)
		}
	}
}

func TestASignOfOthersLiftsTheSuspicion(t *testing.T) {
	for name, sign := range map[string]liveness.Evidence{
		"one answers":                 speaking(up),
		"a host refuses":              speaking(path(table.PathDown, refused)),
		"an owner was heard since":    speaking(down),
		"one has not been probed yet": speaking(unknown),
	} {
		held := liveness.Judge(map[federation.ClusterName]liveness.Evidence{"a": gone(down), "b": sign}, nil, 0)
		if got := held["a"]; got.Kind != federation.ClusterDown {
			t.Errorf("%s: a is %s (%s)", name, got.Kind, got.Cause)
		}
	}
}

// A region of four whose uplink breaks hears its own three, who find the other eight as dead as it
// does. Those find its four dead, and are right: nobody reaches these.
func TestARegionThatIsCutOffDeclaresNobodyDead(t *testing.T) {
	world := func(answer, silent, longDead int) map[federation.ClusterName]liveness.Evidence {
		out := map[federation.ClusterName]liveness.Evidence{}
		for i := range answer {
			out[federation.ClusterName(fmt.Sprint("answers-", i))] = speaking(up)
		}
		for i := range silent {
			out[federation.ClusterName(fmt.Sprint("silent-", i))] = hinted(dying(time.Minute+time.Duration(i)*100*time.Millisecond), findsDead)
		}
		for i := range longDead {
			out[federation.ClusterName(fmt.Sprint("dead-", i))] = hinted(dying(time.Hour), findsDead)
		}
		return out
	}
	for name, c := range map[string]struct {
		answer, silent, longDead int
		kind                     federation.VerdictKind
		reason                   string
	}{
		"the region":                     {3, 8, 0, federation.LinkDown, liveness.ReasonWeMayBeCutOff},
		"the others":                     {7, 4, 0, federation.ClusterDown, liveness.ReasonNobodyReachesIt},
		"two and two":                    {1, 2, 0, federation.LinkDown, liveness.ReasonWeMayBeCutOff},
		"one of three":                   {1, 1, 0, federation.ClusterDown, liveness.ReasonNobodyReachesIt},
		"one of two":                     {0, 1, 0, federation.ClusterDown, liveness.ReasonNobodyReachesIt},
		"one, when others are long dead": {1, 1, 3, federation.ClusterDown, liveness.ReasonNobodyReachesIt},
	} {
		for peer, h := range liveness.Judge(world(c.answer, c.silent, c.longDead), nil, 0) {
			if strings.HasPrefix(string(peer), "silent") && (h.Kind != c.kind || h.Reason != c.reason) {
				t.Errorf("%s: %s is %s, %s (%s), want %s, %s", name, peer, h.Kind, h.Reason, h.Cause, c.kind, c.reason)
			}
		}
	}
}

// Two that die together: the last word of each is that it reaches the other.
func TestTheDeadDoNotVouchForEachOther(t *testing.T) {
	victim := func(other federation.ClusterName) liveness.Evidence {
		return hinted(dying(3*time.Second), federation.Leg{From: other, Up: true, Age: 3 * time.Second}, findsDead)
	}
	fleet := map[federation.ClusterName]liveness.Evidence{"a": victim("b"), "b": victim("a"), "west": speaking(up), "east": speaking(up)}
	for _, name := range []federation.ClusterName{"a", "b"} {
		if got := liveness.Judge(fleet, nil, 0)[name]; got.Kind != federation.ClusterDown {
			t.Errorf("%s: %s, %s (%s)", name, got.Kind, got.Reason, got.Cause)
		}
	}
	fleet["b"] = hinted(speaking(up), findsDead) // one that lives may not have noticed yet
	if got := liveness.Judge(fleet, nil, 0)["a"]; got.Kind != federation.LinkDown || got.Reason != liveness.ReasonSilent {
		t.Errorf("%s, %s (%s)", got.Kind, got.Reason, got.Cause)
	}
}

// When no owner at all is heard, our own gossip is the likelier fault.
func TestDeafnessBlamesNobody(t *testing.T) {
	quiet := with(speaking(up), func(e *liveness.Evidence) { e.Owner.Age = old })
	held := liveness.Judge(map[federation.ClusterName]liveness.Evidence{"a": quiet, "b": quiet}, nil, 0)
	if got := held["a"]; got.Kind != federation.Reachable || got.Reason != liveness.ReasonNobodySpeaks {
		t.Errorf("%s, %s", got.Kind, got.Reason)
	}
	held = liveness.Judge(map[federation.ClusterName]liveness.Evidence{"a": quiet, "b": gone(down)}, nil, 0)
	if got := held["b"]; got.Kind != federation.LinkDown || got.Reason != liveness.ReasonSilent {
		t.Errorf("who hears nobody has no witness of a death: %s, %s", got.Kind, got.Reason)
	}
	held = liveness.Judge(map[federation.ClusterName]liveness.Evidence{"a": quiet}, nil, 0)
	if got := held["a"]; got.Kind != federation.ControlPlaneDown {
		t.Errorf("one silent owner is not everybody: %s, %s", got.Kind, got.Reason)
	}
}

func TestAgeCountsFromTheChange(t *testing.T) {
	well := map[federation.ClusterName]liveness.Evidence{"a": speaking(up)}
	lost := map[federation.ClusterName]liveness.Evidence{"a": speaking(down)}
	held := liveness.Judge(well, nil, 10*time.Second)
	held = liveness.Judge(well, held, 15*time.Second)
	held = liveness.Judge(lost, held, 20*time.Second)
	held = liveness.Judge(lost, held, 26*time.Second)
	want := federation.Verdict{
		Kind: federation.LinkDown, Reason: liveness.ReasonSilent, Cause: "no tunnel answers: 10.0.0.1:15443: cause", Age: 6 * time.Second,
		ProofAge: 20 * time.Second, RTT: 60 * time.Millisecond, Agree: 1, Of: 2,
	}
	if diff := cmp.Diff(want, held["a"].Verdict(26*time.Second)); diff != "" {
		t.Error(diff)
	}
}

// fleet plays one peer's evidence against a clock.
type fleet struct {
	held map[federation.ClusterName]liveness.Held
}

func (f *fleet) at(now time.Duration, e liveness.Evidence) federation.Verdict {
	f.held = liveness.Judge(map[federation.ClusterName]liveness.Evidence{"x": e}, f.held, now)
	return f.held["x"].Verdict(now)
}

func TestFlapsAreHeldBackUpwardsOnly(t *testing.T) {
	var f fleet
	for _, step := range []struct {
		at     time.Duration
		e      liveness.Evidence
		want   federation.VerdictKind
		reason string
	}{
		{0, speaking(up), federation.Reachable, liveness.ReasonAnswers},
		{1 * time.Second, speaking(down), federation.LinkDown, liveness.ReasonSilent},
		{2 * time.Second, speaking(up), federation.Reachable, liveness.ReasonAnswers}, // the first return is believed
		{3 * time.Second, speaking(down), federation.LinkDown, liveness.ReasonSilent}, // a loss is believed at once
		{4 * time.Second, speaking(up), federation.LinkDown, liveness.ReasonFlapping},
		{5 * time.Second, speaking(unknown), federation.Unknown, liveness.ReasonNoProof},
		{6 * time.Second, speaking(up), federation.LinkDown, liveness.ReasonFlapping}, // not knowing for a while is no way round
		{31 * time.Second, speaking(up), federation.LinkDown, liveness.ReasonFlapping},
		{32 * time.Second, speaking(up), federation.Reachable, liveness.ReasonAnswers},
	} {
		if got := f.at(step.at, step.e); got.Kind != step.want || got.Reason != step.reason {
			t.Fatalf("at %s: %s, %s (%s), want %s", step.at, got.Kind, got.Reason, got.Cause, step.want)
		}
	}
}

func TestAKnownDistanceOutlivesThePath(t *testing.T) {
	var f fleet
	f.at(0, speaking(path(table.PathUp, func(p *table.PathReport) { p.Jitter, p.Loss = time.Millisecond, 0.1 })))
	silent := path(table.PathDown)
	if v := f.at(time.Second, speaking(silent)); v.RTT != 60*time.Millisecond || v.Jitter != time.Millisecond || v.Loss != 0.1 {
		t.Errorf("%+v", v)
	}
}

func TestTheNearestGatewayIsMeasured(t *testing.T) {
	far := path(table.PathUp, func(p *table.PathReport) { p.RTT, p.Loss, p.Silence = 90*time.Millisecond, 0.5, 0 })
	for _, paths := range [][]table.PathReport{{far, up}, {up, far}} {
		var f fleet
		if v := f.at(0, speaking(paths...)); v.RTT != 60*time.Millisecond || v.Loss != 0 || v.ProofAge != 0 {
			t.Errorf("%+v", v)
		}
	}
}

// In a rolling restart the next gateway goes as soon as the one before is ready, which we may
// not have dialled again by then. That is no reason to leave the region.
func TestARollingRestartIsNoLeaving(t *testing.T) {
	goes := path(table.PathUp, draining)
	var held map[federation.ClusterName]liveness.Held
	for _, step := range []struct {
		at   time.Duration
		e    liveness.Evidence
		want federation.VerdictKind
	}{
		{0, speaking(up, up), federation.Reachable},
		{1, speaking(down, goes), federation.Reachable},
		{2, speaking(down, goes), federation.Reachable},
		{3, speaking(up, goes), federation.Reachable}, // the first one is back
		{4, speaking(up, down), federation.Reachable},
		{10, speaking(goes, down), federation.Reachable},
		{13, speaking(goes, down), federation.Draining}, // nobody has come back
		{14, speaking(goes, down), federation.Draining},
		{20, speaking(up, up), federation.Reachable},
		{21, speaking(goes, goes), federation.Draining}, // all of them go
	} {
		held = liveness.Judge(map[federation.ClusterName]liveness.Evidence{"x": step.e, "other": speaking(up)}, held, time.Minute+step.at*time.Second)
		if got := held["x"]; got.Kind != step.want {
			t.Errorf("after %d s: %s (%s), want %s", step.at, got.Kind, got.Cause, step.want)
		}
	}
}
