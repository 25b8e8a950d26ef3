package resilience

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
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
// client's cluster. Sessions take the place of affinity.
func policyOf(r table.Route) federation.DegradedPolicy {
	p := r.Degraded
	p.Off = p.Off || r.Affinity && !r.HasSessions()
	return p
}

// follow takes the settings of the group's route.
func (g *group) follow(r table.Route) {
	g.Connections = r.Port.Protocol == "" && !federation.IsHTTP(r.AppProtocol)
	g.SetPolicy(policyOf(r))
}

// SetRoutes gives each port the policy of its route, and has the targets tested to which calls return.
func (b *Book) SetRoutes(routes map[federation.ServicePort]table.Route) {
	b.mu.Lock()
	defer b.mu.Unlock()
	was := b.routes
	b.routes = routes
	for port, g := range b.groups {
		g.Lock()
		g.follow(routes[port])
		g.Unlock()
		for _, c := range gainers(was[port], routes[port]) {
			k := Key{Port: port, Cluster: c}
			if b.targets[k] == nil {
				b.targets[k] = b.newTarget(k)
			}
			g.Lock()
			b.targets[k].health.Returning(b.now())
			g.Unlock()
		}
	}
}

// gainers are the clusters that take calls from a less preferred one which could keep them. That is so in a return, and
// not in a failover, a spill or a drain.
func gainers(was, is table.Route) (clusters []federation.ClusterName) {
	if slices.EqualFunc(was.Tiers, is.Tiers, func(a, b table.Tier) bool { return slices.Equal(a.Targets, b.Targets) }) {
		return nil
	}
	before, after := shares(was), shares(is)
	gives := false
	for _, tier := range slices.Backward(is.Tiers) {
		gives = gives || slices.ContainsFunc(tier.Targets, func(t table.Target) bool { return !t.LastResort && after[t.Cluster] < before[t.Cluster] })
		for _, t := range tier.Targets {
			if gives && after[t.Cluster] > before[t.Cluster] {
				clusters = append(clusters, t.Cluster)
			}
		}
	}
	return clusters
}

// shares are in thousandths. A route that gives none sends all calls to its first tier.
func shares(r table.Route) map[federation.ClusterName]int {
	out := map[federation.ClusterName]int{}
	for _, tier := range r.Tiers {
		for _, t := range tier.Targets {
			if t.Share > 0 {
				out[t.Cluster] = int(t.Share)
			}
		}
	}
	if len(out) == 0 && len(r.Tiers) > 0 {
		for _, t := range r.Tiers[0].Targets {
			out[t.Cluster] = 1000 / len(r.Tiers[0].Targets)
		}
	}
	return out
}

// Degraded lists the evidence against the targets that serve badly, by name, up to table.MaxReportedDegraded.
func (b *Book) Degraded() (all []table.DegradedTarget) {
	b.mu.RLock()
	for k, t := range b.targets {
		t.mu.Lock()
		evidence, failedAgo := t.illness(), t.health.FailedAgo(t.now())
		open := uint32(max(t.breaker.use.Requests, t.breaker.use.Connections)) //nolint:gosec // within the breaker's limits
		t.mu.Unlock()
		if !evidence.IsZero() {
			all = append(all, table.DegradedTarget{Port: k.Port, Cluster: k.Cluster, Degradation: evidence, FailedAgo: failedAgo, Open: open})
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

// HasWrites is degraded.Target.HasWrites.
func (t *Target) HasWrites() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.health.HasWrites()
}

// Returning is degraded.Target.Returning.
func (t *Target) Returning() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.health.Returning(t.now())
}

// ReviewRecall is degraded.Target.ReviewRecall.
func (t *Target) ReviewRecall() (due, probe bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.health.ReviewRecall(t.now())
}

// NoteProbe is degraded.Target.NoteProbe.
func (t *Target) NoteProbe(accepted, reacted bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.health.NoteProbe(t.now(), accepted, reacted)
}

// TakeRecall is degraded.Target.TakeRecall.
func (t *Target) TakeRecall() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.health.TakeRecall(t.now())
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

// Excuse says how much of the call's time may be the gateways' own; see degraded.Call.Excuse.
func (o *outcomes) Excuse(d time.Duration) {
	if d > 0 && o.call.Sampled() {
		o.t.mu.Lock()
		defer o.t.mu.Unlock()
		o.call.Excuse(d)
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
