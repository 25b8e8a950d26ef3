package resilience

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/federation/table"
)

// group is the targets of one service port, which are compared with each other and share a lock.
type group struct {
	sync.Mutex
	*degraded.Group
	size int // guarded by the book's lock
}

func (c Config) degraded() degraded.Config {
	return degraded.Config{Streak: c.Streak, MinRefusals: c.MinFailures, HoldMin: c.HoldMin, HoldMax: c.HoldMax, TrialEvery: c.TrialEvery, Proof: c.Proof, Ramp: c.Ramp}
}

// policyOf is a route's policy. Affinity turns moving off: each gateway decides by itself, and they would disagree on a
// client's cluster.
func policyOf(r table.Route) federation.DegradedPolicy {
	p := r.Degraded
	p.Off = p.Off || r.Affinity
	return p
}

// follow takes the settings of the group's route.
func (g *group) follow(r table.Route) {
	g.Connections = r.Port.Protocol == "" && !federation.IsHTTP(r.AppProtocol)
	g.SetPolicy(policyOf(r))
}

// SetRoutes gives each port the policy of its route.
func (b *Book) SetRoutes(routes map[federation.ServicePort]table.Route) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.routes = routes
	for port, g := range b.groups {
		g.Lock()
		g.follow(routes[port])
		g.Unlock()
	}
}

// Degraded lists the evidence against the targets that serve badly, by name, up to table.MaxReportedDegraded.
func (b *Book) Degraded() (all []table.DegradedTarget) {
	b.mu.RLock()
	for k, t := range b.targets {
		t.mu.Lock()
		evidence := t.illness()
		t.mu.Unlock()
		if !evidence.IsZero() {
			all = append(all, table.DegradedTarget{Port: k.Port, Cluster: k.Cluster, Degradation: evidence})
		}
	}
	b.mu.RUnlock()
	slices.SortFunc(all, func(a, b table.DegradedTarget) int {
		return cmp.Or(a.Port.Compare(b.Port), cmp.Compare(a.Cluster, b.Cluster))
	})
	return all[:min(len(all), table.MaxReportedDegraded)]
}

// illFor is how long evidence is reused. Each abandoned call asks for it, and a drill does every 10 ms for all targets.
const illFor = 100 * time.Millisecond

// Ill says whether there is evidence of a fault at the target. A client that leaves it without an answer has then been failed.
func (t *Target) Ill() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.illness()
	return !d.IsZero() && !d.Advisory()
}

// Diverts says whether some of the target's calls go elsewhere for how it has served.
func (t *Target) Diverts() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.health.State() != degraded.Trusted
}

// Probed takes the result of a probe; see degraded.Target.Probed.
func (t *Target) Probed(reacted bool) degraded.Recall {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.health.Probed(t.now(), reacted)
}

// Fails says whether at least half of the target's calls fail or get no answer.
func (t *Target) Fails() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.illness()
	return d.Here >= 500 && (d.Symptom == federation.SymptomFailed || d.Symptom == federation.SymptomAbandoned)
}

// illness is the evidence against the target. The caller holds the lock.
func (t *Target) illness() federation.Degradation {
	if now := t.now(); now >= t.illUntil {
		t.evidence, t.illUntil = federation.Degradation{}, now+illFor
		if evidence, is := t.health.Evidence(now); is {
			t.evidence = evidence
		}
	}
	return t.evidence
}

// failsAll says whether nearly all of the target's calls fail. The caller holds the lock.
func (t *Target) failsAll() bool {
	d := t.illness()
	return d.Symptom == federation.SymptomFailed && d.Here >= 950
}

// outcomes takes what a caller has got. Any goroutine may use it.
type outcomes struct {
	t    *Target
	call degraded.Call
}

// Sampled says whether Tell makes a difference. A busy target judges only a sample of its calls.
func (o *outcomes) Sampled() bool { return o.call.Sampled() }

// Tell gives the outcome as soon as it is known, and again if it changes; see degraded.Call.End.
func (o *outcomes) Tell(outcome degraded.Outcome) {
	if o.call.Sampled() {
		o.t.mu.Lock()
		defer o.t.mu.Unlock()
		o.call.End(o.t.now(), outcome)
	}
}

// Note tells a connection's progress; see degraded.Call.Note.
func (o *outcomes) Note(p degraded.Progress) {
	if o.call.Sampled() {
		o.t.mu.Lock()
		defer o.t.mu.Unlock()
		o.call.Note(o.t.now(), p)
	}
}

// outcome is that of a call that was accepted.
func (v Verdict) outcome() degraded.Outcome {
	switch v {
	case Services:
		return degraded.Failed
	case NoFailure:
		return degraded.Served
	default:
		return degraded.Declined
	}
}
