package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// timeline notes what a View shows only as a state: verdicts, degraded clusters, drains, rollouts and holds.
// The zero value has seen nothing.
type timeline struct {
	// events are the oldest first. A moment may hold the slice, so it is replaced and never written to.
	events []event
	// revision grows with each event, and with each of the engine's failovers.
	revision uint64
	causes   failoverCauses

	// began is when this leader term was first seen, and started says that the store has been read in it.
	began    time.Time
	started  bool
	verdicts map[federation.ClusterName]federation.VerdictKind
	outages  episodes
	degraded episodes
	faults   map[string]fault // by drill
	runs     watchedRuns
	drains   map[federation.PolicyID]federation.Drain
	rollouts map[federation.PolicyID]rolloutStep
	holds    federation.Holds
}

func (t *timeline) observe(v *reconcile.View, now time.Time) {
	if !v.Leading {
		*t = timeline{revision: t.revision}
		return
	}
	if t.began.IsZero() {
		t.began, t.faults = now, map[string]fault{}
	}
	t.noteFaults(v, now)
	if runs := t.runs.next(v, now); !maps.Equal(runs, t.runs) {
		t.runs = runs
		t.revision++
	}
	news := append(t.verdictEvents(v, now), t.degradedEvents(v, now)...)
	if v.StoreSynced { // before that, everything that the store holds would look new
		stored := slices.Concat(t.drainEvents(v), t.rolloutEvents(v), t.holdEvents(v))
		for i := range stored {
			stored[i].Earlier = !t.started && (stored[i].At.IsZero() || !stored[i].At.Before(t.began))
		}
		news, t.started = append(news, stored...), true
	}
	if causes, changed := t.causes.next(v, t.degraded); changed {
		// The engine dates a failover, and the timeline looks later: no cause may come after its effect.
		for _, f := range v.Failovers {
			if _, known := t.causes[f.ID]; !known && f.At.Before(now) {
				now = f.At
			}
		}
		t.causes = causes
		t.revision++
	}
	if len(news) == 0 {
		return
	}
	for i := range news {
		if news[i].At.IsZero() || news[i].At.After(now) {
			news[i].At = now
		}
	}
	all := slices.Concat(t.events, news)
	t.events = all[max(0, len(all)-maxEvents):]
	t.revision++
}

// verdictEvents has one event for the clusters of a region that have changed to the same verdict.
func (t *timeline) verdictEvents(v *reconcile.View, now time.Time) (out []event) {
	type change struct {
		region  federation.Region
		kind    federation.VerdictKind
		drill   string
		earlier bool
	}
	changed, began := map[change][]reconcile.MemberView{}, map[change]time.Time{}
	next, outages := make(map[federation.ClusterName]federation.VerdictKind, len(v.Members)), episodes{}
	for _, m := range v.Members {
		was, known := t.verdicts[m.Name]
		if !known && m.Verdict.Kind == federation.Unknown {
			continue // a new leader has no evidence yet
		}
		next[m.Name] = m.Verdict.Kind
		outage, ongoing := t.outages[m.Name]
		c, at, news := change{region: m.Region, kind: m.Verdict.Kind}, now, m.Verdict.Kind != cmp.Or(was, federation.Reachable)
		switch {
		case m.Verdict.Kind == federation.Reachable:
		case !ongoing || was.Dead() != m.Verdict.Kind.Dead():
			outage = t.beginOutage(v, &m, known, now)
			c.earlier, at = outage.earlier, outage.began
		case t.outlasts(outage):
			outage.drill, c.earlier, news = "", true, true
		}
		if m.Verdict.Kind != federation.Reachable {
			outages[m.Name] = outage
		}
		if c.drill = outage.drill; news {
			changed[c], began[c] = append(changed[c], m), at
		}
	}
	t.verdicts, t.outages = next, outages
	for c, members := range changed {
		e := event{At: began[c], Earlier: c.earlier, Kind: kindCluster, Tone: toneWarn, Title: string(members[0].Name), Detail: members[0].Verdict.Cause}
		if len(members) > 1 {
			e.Title, e.Detail = fmt.Sprintf("%d clusters in %s", len(members), c.region), e.Title+": "+e.Detail
		}
		e.Title += ": " + causeText(string(c.kind))
		if c.kind.Dead() {
			e.Tone = toneBad
		} else if c.kind == federation.Reachable {
			e.Tone = toneGood
		}
		out = append(out, e.ofDrill(c.drill))
	}
	return sortedByTitle(out)
}

func (t *timeline) drainEvents(v *reconcile.View) (out []event) {
	next := map[federation.PolicyID]federation.Drain{}
	for _, d := range v.Drains {
		if !d.Holds {
			continue
		}
		next[d.ID] = d.Drain
		if was, held := t.drains[d.ID]; !held || was.Place() != d.Place() {
			e := event{Kind: kindDrain, Tone: toneWarn, Title: "Drain of " + d.Place() + " began", Detail: drainDetail(d)}
			if !t.started {
				e.At = d.Since
			}
			out = append(out, e)
		}
	}
	for id, was := range t.drains {
		if d, holds := next[id]; !holds || d.Place() != was.Place() {
			out = append(out, event{Kind: kindDrain, Tone: toneGood, Title: "Drain of " + was.Place() + " ended"})
		}
	}
	t.drains = next
	return sortedByTitle(out)
}

// drainDetail says who has asked for a drain, until when, and why.
func drainDetail(d reconcile.HeldDrain) string {
	text := "requested in " + string(d.ID.Origin)
	if d.By != "" {
		text += " by " + d.By
	}
	if !d.Ends.IsZero() {
		text += ", until " + d.Ends.UTC().Format("2006-01-02 15:04 MST")
	}
	if d.Drain.Why != "" {
		text += ": " + d.Drain.Why
	}
	return text
}

// rolloutStep is how far a policy's newest version has come.
type rolloutStep struct {
	generation int64
	phase      federation.RolloutPhase
	wave       int
}

func (t *timeline) rolloutEvents(v *reconcile.View) (out []event) {
	next := make(map[federation.PolicyID]rolloutStep, len(v.Policies))
	for _, p := range v.Policies {
		step := rolloutStep{p.Generation, p.Standing.Phase, p.Standing.Wave}
		next[p.ID] = step
		underWay := step.phase == federation.RolloutProgressing || step.phase == federation.RolloutPaused
		if step != t.rollouts[p.ID] && (t.started || underWay) {
			out = append(out, rolloutEvent(p))
		}
	}
	for id := range t.rollouts {
		if _, exists := next[id]; !exists {
			out = append(out, event{Kind: kindRollout, Tone: toneInfo, Title: "Policy " + id.String() + " was deleted"})
		}
	}
	t.rollouts = next
	return sortedByTitle(out)
}

func rolloutEvent(p *reconcile.HeldPolicy) event {
	s := p.Standing
	e, state := event{Kind: kindRollout, Tone: toneInfo}, "was published"
	switch s.Phase {
	case federation.RolloutProgressing:
		if state = "is waiting to roll out"; s.Wave > 0 {
			state = fmt.Sprintf("is in wave %d of %d", s.Wave, s.Waves)
		}
	case federation.RolloutPaused:
		e.Tone, state = toneWarn, "is paused"
	case federation.RolloutRolledBack:
		e.Tone, state = toneBad, "was rolled back"
	case federation.RolloutCompleted:
		e.Tone, state = toneGood, "is rolled out"
	}
	e.Title = fmt.Sprintf("Policy %s/%s %s", p.ID.Namespace, p.ID.Name, state)
	e.Detail = strings.TrimSuffix(fmt.Sprintf("generation %d from %s: %s", p.Generation, p.ID.Origin, s.Message), ": ")
	var services []string
	for _, name := range p.Targets {
		services = append(services, name.String())
	}
	return e.naming(services)
}

// sortedByTitle gives events of one moment an order that does not depend on a map's.
func sortedByTitle(events []event) []event {
	slices.SortFunc(events, func(a, b event) int { return cmp.Compare(a.Title, b.Title) })
	return events
}
