package drill

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// enter notes that a phase begins now, if the store takes it.
func (w watch) enter(p federation.DrillPhase, now time.Duration) watch {
	w.since = maps.Clone(w.since)
	w.since[p] = now
	return w
}

// measure takes in what clusters tell now; what one has told stays when it falls silent.
func (c change) measure(w watch) watch {
	next := maps.Clone(w.readings)
	if next == nil {
		next = map[reader]federation.DrillReading{}
	}
	w.scopes, w.summaries = maps.Collect(maps.All(w.scopes)), maps.Collect(maps.All(w.summaries))
	for name, p := range c.in.Presence {
		for _, s := range p.DrillScopes {
			if s.Drill != c.run.Name || s.Run != c.run.Run {
				continue
			}
			if _, stated := w.scopes[name]; !stated { // gateways choose their ports once
				w.scopes[name] = s.Ports
			}
			if s.Summary != nil { // a reading that is no longer among the worst would grow stale
				w.summaries[name] = *s.Summary
				maps.DeleteFunc(next, func(at reader, _ federation.DrillReading) bool { return at.cluster == name })
			}
		}
		for _, r := range p.Drills {
			if r.Drill == c.run.Name && r.Run == c.run.Run {
				r.Client = name
				next[reader{name, r.Service}] = r
			}
		}
	}
	w.readings, w.served = next, maps.Clone(w.served)
	if w.served == nil {
		w.served = map[federation.ServicePort]bool{}
	}
	for at := range next {
		w.served[at.service] = w.served[at.service] || c.served(at.service)
	}
	for name := range w.summaries {
		if _, known := c.watch.summaries[name]; known {
			continue
		}
		o, _ := Orders(name, c.run, c.in.Members)
		for port := range c.exportedPorts(o.Cuts) { // it may be reported only once it fails
			w.served[port] = w.served[port] || c.served(port)
		}
	}
	return w
}

// loads notes how full the clusters are that services have moved to.
func (c change) loads(w watch) []federation.DrillLoad {
	out := map[reader]federation.Measure{}
	for _, l := range c.run.Loads {
		out[reader{l.Cluster, l.Service}] = l.Load
	}
	for _, r := range w.readings {
		if r.To == "" || r.To == r.From {
			continue
		}
		at := reader{r.To, r.Service}
		out[at] = out[at].Worse(c.in.World.Inputs.Health[r.To][r.Service].Load)
	}
	var list []federation.DrillLoad
	for at, load := range out {
		list = append(list, federation.DrillLoad{Cluster: at.cluster, Service: at.service, Load: load})
	}
	slices.SortFunc(list, func(a, b federation.DrillLoad) int {
		return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), a.Service.Compare(b.Service))
	})
	if len(list) > federation.MaxDrillReadings {
		slices.SortStableFunc(list, func(a, b federation.DrillLoad) int { return cmp.Compare(b.Load.PerMille, a.Load.PerMille) })
	}
	return list[:min(len(list), federation.MaxDrillReadings)]
}

// sorted are all readings by client and service.
func sorted(all map[reader]federation.DrillReading) []federation.DrillReading {
	return slices.SortedFunc(maps.Values(all), func(a, b federation.DrillReading) int {
		return cmp.Or(cmp.Compare(a.Client, b.Client), a.Service.Compare(b.Service))
	})
}

// room is how many readings a run has room for. While it is under way all clusters read it anew
// with each sign of life.
func room(p federation.DrillPhase) int {
	if p.Active() {
		return federation.MaxDrillReadings / 8
	}
	return federation.MaxDrillReadings
}

// kept are as many readings as there is room for: those first that miss an objective, then the slowest
// to recover, then those with the most failures.
func kept(s federation.DrillSpec, dead []federation.ClusterName, all []federation.DrillReading, most int) []federation.DrillReading {
	if len(all) <= most {
		return all
	}
	last := slices.MaxFunc(all, func(a, b federation.DrillReading) int { return cmp.Compare(a.Steady, b.Steady) })
	met := func(r federation.DrillReading) int {
		reason, _ := miss(s, dead, r)
		return slices.Index([]bool{reason != "", r.Client == last.Client && r.Service == last.Service, true}, true)
	}
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b federation.DrillReading) int {
		return cmp.Or(cmp.Compare(met(a), met(b)), cmp.Compare(b.Failed+b.FailbackFailed, a.Failed+a.FailbackFailed))
	})
	return all[:most]
}

// measured says whether any reading has a probe that was made during the fault.
func measured(all map[reader]federation.DrillReading) bool {
	for _, r := range all {
		if r.Injected && r.Connections > 0 {
			return true
		}
	}
	return false
}

// restored says whether traffic is where it was before, everywhere.
func (w watch) restored() bool {
	for _, s := range w.summaries {
		if s.Failback == 0 {
			return false
		}
	}
	for _, r := range w.readings {
		if !r.Lifted || r.Failback == 0 {
			return false
		}
	}
	return true
}

// homeward is how long traffic may take to go home: it waits, and moves slowly, as the policies
// of the measured services say.
func (c change) homeward(w watch) time.Duration {
	longest, in := time.Duration(0), c.in.World.Inputs
	for at := range w.readings {
		spill := routing.Rule(in.Policies, at.service.Service, in.Exports[at.service.Service]).Rules().Spill
		longest = max(longest, cmp.Or(spill.Dwell, routing.DefaultSpill.Dwell)+cmp.Or(spill.Ramp, routing.DefaultSpill.Ramp))
	}
	if s := c.run.DrillSpec; s.AtPods() || s.Target.ByService() {
		longest = max(longest, degradedReturn)
	}
	return restoring + min(longest, patience)
}

// away says what the coordinator does not find where it was before a fault: the signs of life of
// operators who were there, and the ways to the clusters. Another drill would find a real fault.
func (c change) away(t federation.DrillTarget, present map[federation.ClusterName]bool) string {
	self := c.in.Members[c.in.Self]
	for _, name := range slices.Sorted(maps.Keys(c.in.Members)) {
		if _, there := c.in.Presence[name]; present[name] && !there {
			return fmt.Sprintf("the operators of %s are still silent", name)
		}
		if v := c.in.Verdicts[name]; name != c.in.Self && Broken(t, self, c.in.Members[name]) && liveness.Faulty(v) {
			return fmt.Sprintf("%s still finds %s to be %s: %s", c.in.Self, name, v.Kind, v.Cause)
		}
	}
	return ""
}
