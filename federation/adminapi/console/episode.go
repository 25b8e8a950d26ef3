package console

import (
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// settling is how long a new leader may take to hear from all gateways. Trouble that it finds in that time may be older.
	settling = 15 * time.Second
	// aftermath is how long a drill's fault stays in the gateways' counts after it has ended.
	aftermath = table.UseWindow
)

// episode is a stretch of time in which a cluster is in one kind of trouble.
type episode struct {
	began time.Time
	// earlier says that the trouble was there already at began, and that its start is unknown.
	earlier bool
	// drill is the one whose fault accounts for it.
	drill string
}

// episodes are by cluster. The map is replaced, never written to.
type episodes map[federation.ClusterName]episode

// fault is a drill's, with the last time at which it was in force.
type fault struct {
	spec federation.DrillSpec
	seen time.Time
}

// noteFaults keeps the faults that are in force, and those in their aftermath.
func (t *timeline) noteFaults(v *reconcile.View, now time.Time) {
	maps.DeleteFunc(t.faults, func(_ string, f fault) bool { return now.Sub(f.seen) > aftermath })
	for name, run := range v.DrillRuns {
		if run.Phase == federation.DrillInjected || run.Phase == federation.DrillRestoring {
			t.faults[name] = fault{run.DrillSpec, now}
		}
	}
}

// drillBehind names a drill whose fault strikes a cluster or the path to it, and passes a test; "" if there is none.
func (t *timeline) drillBehind(v *reconcile.View, name federation.ClusterName, test func(fault) bool) string {
	self, there := member(v, v.Self).Member, member(v, name).Member
	for _, drillName := range slices.Sorted(maps.Keys(t.faults)) {
		if f := t.faults[drillName]; (drill.Broken(f.spec.Target, self, there) || f.spec.Target.Hits(there)) && test(f) {
			return drillName
		}
	}
	return ""
}

// outlasts says whether the drill that accounted for an episode is over, and the trouble is not.
func (t *timeline) outlasts(e episode) bool {
	_, recent := t.faults[e.drill]
	return e.drill != "" && !recent
}

// beginOutage dates a verdict that is not Reachable. seenBefore says that this leader has had another verdict on the cluster.
func (t *timeline) beginOutage(v *reconcile.View, m *reconcile.MemberView, seenBefore bool, now time.Time) episode {
	e := episode{began: now, earlier: !seenBefore || now.Sub(t.began) < settling}
	if e.earlier {
		e.began = now.Add(-max(m.Verdict.Age, silence(v, m.Name)))
	}
	e.drill = t.drillBehind(v, m.Name, func(f fault) bool { return f.seen.Equal(now) && !f.spec.Target.ByService() && !f.spec.AtPods() })
	return e
}

// silence is for how long no gateway of this cluster has heard from another cluster. Gateways outlive a change of leader.
func silence(v *reconcile.View, name federation.ClusterName) time.Duration {
	var all []time.Duration
	for i := range v.Gateways {
		for _, p := range v.Gateways[i].Paths {
			if p.Cluster == name && v.Gateways[i].Connected {
				all = append(all, p.Silence)
			}
		}
	}
	if len(all) == 0 {
		return 0
	}
	return slices.Min(all)
}

// ofDrill marks an event as the intended effect of a drill, unless the name is empty.
func (e event) ofDrill(name string) event {
	if name != "" {
		e.Drill, e.Title = name, e.Title+" (drill "+name+")"
		if e.Tone != toneGood {
			e.Tone = toneInfo
		}
	}
	return e
}
