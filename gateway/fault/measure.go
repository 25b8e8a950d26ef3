package fault

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	// probeEvery is the longest pause between two connections of a measurement: open-loop, so
	// that a slow one delays no other. They go to the services in turn, to each once in portEvery, or as
	// often as federation.DrillRate allows: a recovery is known no better than that.
	probeEvery = 50 * time.Millisecond
	portEvery  = 100 * time.Millisecond
)

// measure begins connections that are due, and notes what the paths and the table say.
func (i *Injector) measure(ctx context.Context, now time.Duration, probes *sync.WaitGroup) {
	tbl, states, degraded := i.deps.Table(), i.deps.States(), i.degraded()
	i.mu.Lock()
	defer i.mu.Unlock()
	for r := range i.meters {
		if !slices.Contains(i.book.runs, r) {
			delete(i.meters, r)
		}
	}
	for _, r := range i.book.runs {
		if r.ended > 0 || !r.Measure {
			continue
		}
		meters := i.meters[r]
		if meters == nil {
			meters = map[federation.ServicePort]*meter{}
			for _, port := range concerned(tbl, r.Order) {
				meters[port] = &meter{port: port, checks: i.planChecks(tbl.Routes[port], r)}
			}
			i.meters[r] = meters
		}
		for _, m := range meters {
			if r.broken() {
				m.look(tbl, states, r.began, now)
				m.answers.lookHung(m.port, degraded)
			}
			if r.broken() && r.AtPods {
				m.lookDegraded(degraded, now)
			}
			i.markAnswers(r, m)
		}
		if len(r.ports) != len(meters) {
			r.ports = slices.SortedFunc(maps.Keys(meters), federation.ServicePort.Compare)
		}
		r.checksDue = max(r.checksDue, now-firstEvery)
		for n := 0; n < len(meters) && r.checksDue <= now; n++ {
			i.sendChecks(ctx, r, meters[r.ports[r.checksTurn%len(meters)]], now, probes)
			r.checksTurn++
		}
		i.probe(ctx, r, meters, now, probes)
	}
}

// probe begins the next connection if it is due, to the services in turn.
func (i *Injector) probe(ctx context.Context, r *run, meters map[federation.ServicePort]*meter, now time.Duration, probes *sync.WaitGroup) {
	for len(meters) > 0 && now >= r.due {
		m, pause := meters[r.ports[r.turn%len(meters)]], federation.ProbeInterval(len(meters))/time.Duration(len(meters))
		r.turn++
		r.due = max(r.due+pause, now-probeEvery) // a starved gateway makes no burst
		order := r.Order
		probes.Go(func() {
			began := i.deps.Now()
			p := i.call(ctx, order, m.port)
			i.note(ctx, r, m, sample{p, began, i.deps.Now() - began})
			if p.End != nil {
				p.End()
			}
		})
	}
}

// call makes one probe.
func (i *Injector) call(ctx context.Context, o federation.Order, port federation.ServicePort) Probed {
	if !o.AtPods {
		return i.deps.Probe(ctx, port)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout(o))
	defer cancel()
	return i.deps.Request(ctx, port)
}

// requestTimeout is after how long a probe gives up on its answer. One that is only slow, or delayed, gets it.
func requestTimeout(o federation.Order) time.Duration {
	return 2*max(o.Slow, time.Second) + o.Fault.Delay + o.Fault.Jitter
}

// degraded asks for the degraded targets while a fault is measured.
func (i *Injector) degraded() []table.DegradedTarget {
	i.mu.Lock()
	wanted := slices.ContainsFunc(i.book.runs, func(r *run) bool { return r.Measure && r.broken() })
	i.mu.Unlock()
	if !wanted || i.deps.Degraded == nil {
		return nil
	}
	return i.deps.Degraded()
}

// lookDegraded notes when the service's home was found degraded, and when all of its calls went elsewhere first.
func (m *meter) lookDegraded(all []table.DegradedTarget, now time.Duration) {
	for _, d := range all {
		if d.Port != m.port || d.Cluster != m.was {
			continue
		}
		if m.detected = cmp.Or(m.detected, now); d.Moved == 1000 {
			m.decided = cmp.Or(m.decided, now)
		}
	}
}

func (i *Injector) note(ctx context.Context, r *run, m *meter, s sample) {
	if ctx.Err() != nil {
		return // it has failed because we are going
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if r.broken() && !r.AtPods && s.began >= r.began && m.detected == 0 && s.Attempts > 1 {
		m.detected = s.began + s.took
	}
	s.End = nil
	m.add(s)
}

// look notes the moments at which the failure of the service's home was noticed. What
// never lived there is not noticed.
func (m *meter) look(t *table.Table, states map[federation.ClusterName]table.PathState, began, now time.Duration) {
	if m.was == "" {
		m.was = m.home(0, began)
	}
	home := m.was
	if home == "" || home == t.Self {
		return
	}
	if states[home] == table.PathDown {
		m.decided = cmp.Or(m.decided, now)
		m.detected = cmp.Or(m.detected, now)
	}
	if m.active == 0 && !leads(t.Routes[m.port], home) {
		m.active = now
	}
}

// leads says whether a route goes to a cluster before all others, or among the first.
func leads(r table.Route, home federation.ClusterName) bool {
	for _, tier := range r.Tiers {
		usable := false
		for _, target := range tier.Targets {
			if target.Cluster == home {
				return !target.LastResort
			}
			usable = usable || !target.LastResort
		}
		if usable {
			return false
		}
	}
	return false
}

// concerned are the imported ports that an order's target serves. Of too many it prefers those with checks of the
// drill's own, then those that go there now, then by name.
func concerned(t *table.Table, o federation.Order) []federation.ServicePort {
	var first, rest []federation.ServicePort
	for port, route := range t.Routes {
		switch {
		case !t.Probed(port, o.Cuts):
		case slices.ContainsFunc(o.Cuts, func(c federation.Cut) bool { return c.Covers(port.Service) && leads(route, c.Cluster) }):
			first = append(first, port)
		default:
			rest = append(rest, port)
		}
	}
	slices.SortFunc(first, federation.ServicePort.Compare)
	slices.SortFunc(rest, federation.ServicePort.Compare)
	all, limit := append(first, rest...), federation.BasicDrillPorts
	if o.AllPorts {
		limit = federation.MaxDrillPorts
	}
	if len(all) <= limit {
		return all
	}
	o.Checks = slices.DeleteFunc(slices.Clone(o.Checks), func(c federation.OrderedCheck) bool { return c.Request.Method == "" })
	slices.SortStableFunc(all, func(a, b federation.ServicePort) int { return ownChecks(o, b) - ownChecks(o, a) })
	return all[:limit]
}

// Readings are what is measured, or was measured last, by drill and service. It sums up outside of
// the lock, which each new client's connection takes.
func (i *Injector) Readings() []federation.DrillReading {
	type one struct {
		run     run
		meter   meter
		answers []federation.DrillAnswers
		checks  []federation.StandbyCheck
	}
	i.mu.Lock()
	var all []one
	limit := federation.MaxDrillReadings // an operator of release 0.10 refuses a report with more
	for r, meters := range i.meters {
		if r.ended > 0 && i.deps.Now()-r.ended > told {
			delete(i.meters, r)
			continue
		}
		if r.ended > 0 && len(meters) > federation.BasicDrillPorts { // they would displace those of the next run
			continue
		}
		if r.AllPorts && r.ended == 0 {
			limit = federation.MaxGatewayReadings
		}
		for _, m := range meters {
			all = append(all, one{*r, *m, i.answers(r, m), checkResults(m.checks)}) // samples are only ever appended to
		}
	}
	i.mu.Unlock()
	var out []federation.DrillReading
	for _, o := range all {
		reading := o.meter.reading(&o.run)
		reading.Answers, reading.Checks = o.answers, o.checks
		if o.run.failure != "" {
			reading = reading.WithoutTimes()
			reading.Injected = false
		}
		out = append(out, reading)
	}
	slices.SortFunc(out, func(a, b federation.DrillReading) int {
		return cmp.Or(cmp.Compare(a.Drill, b.Drill), cmp.Compare(a.Run, b.Run), a.Service.Compare(b.Service))
	})
	return out[:min(len(out), limit)]
}

// standbys splits a route's clusters. One that is drained or cut off is a standby only if there is no other.
func standbys(route table.Route, r *run) (standbys, targets []federation.ClusterName) {
	var last []federation.ClusterName
	for _, tier := range route.Tiers {
		for _, t := range tier.Targets {
			switch {
			case !r.standsBy(t.Cluster):
				targets = append(targets, t.Cluster)
			case t.LastResort && !t.Failing:
				last = append(last, t.Cluster)
			default:
				standbys = append(standbys, t.Cluster)
			}
		}
	}
	if len(standbys) == 0 {
		standbys = last
	}
	return standbys[:min(len(standbys), federation.MaxCheckedStandbys)], targets
}

// planChecks gives each standby the checks that the order has for it, or else on an HTTP port the empty request.
func (i *Injector) planChecks(route table.Route, r *run) (all []*standbyCheck) {
	if !r.CheckStandbys || i.deps.Check == nil {
		return nil
	}
	clusters, targets := standbys(route, r)
	probe, probed := federation.OrderedCheck{Port: route.Port}, false
	for _, cluster := range clusters {
		before := len(all)
		for _, c := range r.Checks {
			if c.Port == route.Port && slices.Contains(c.Clusters, cluster) {
				all = append(all, &standbyCheck{check: c, cluster: cluster})
			} else if c.Port == route.Port && c.Request.Method != "" {
				all = append(all, &standbyCheck{check: c, cluster: cluster, refusal: "its export does not allow the path"})
			}
		}
		switch {
		case len(all) > before:
		case federation.IsHTTP(route.AppProtocol):
			all, probed = append(all, &standbyCheck{check: probe, cluster: cluster}), true
		default:
			all = append(all, &standbyCheck{check: probe, cluster: cluster, refusal: "it has no check, and is no HTTP port"})
		}
	}
	if probed && len(targets) > 0 {
		all = append(all, &standbyCheck{check: probe, cluster: targets[0], control: true})
	}
	return all
}

// sendChecks begins those that are due. The caller holds the lock.
func (i *Injector) sendChecks(ctx context.Context, r *run, m *meter, now time.Duration, sending *sync.WaitGroup) {
	phase := r.phase()
	for _, c := range m.checks {
		if now < c.due || c.refusal != "" || phase > 1 || c.control && c.begun >= firstChecks || i.brokenByAnother(r, c) {
			continue
		}
		if c.begun, c.due = c.begun+1, now+checkEvery; c.begun < firstChecks {
			c.due = now + firstEvery
		}
		r.checksDue += time.Second / federation.DrillRate
		sending.Go(func() {
			bounded, cancel := context.WithTimeout(ctx, checkTimeout)
			defer cancel()
			sent, err := i.deps.Check(bounded, c.cluster, c.check)
			if err != nil && bounded.Err() != nil {
				err = fmt.Errorf("no answer within %s", checkTimeout)
			}
			i.mu.Lock()
			defer i.mu.Unlock()
			if ctx.Err() == nil {
				c.note(phase, sent, err)
			}
		})
	}
}

// brokenByAnother says whether a concurrent drill takes the check's service from its cluster.
func (i *Injector) brokenByAnother(own *run, c *standbyCheck) bool {
	covers := func(cut federation.Cut) bool { return cut.Covers(c.check.Port.Service) }
	return slices.ContainsFunc(i.book.runs, func(r *run) bool {
		return r != own && r.broken() && !r.standsBy(c.cluster) && slices.ContainsFunc(r.Cuts, covers)
	})
}
