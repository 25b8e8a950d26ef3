package drill

import (
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// show tells of the last run. What an earlier process kept of it is older than what is shown
// already, and may have it under way still.
func show(d *api.FailoverDrill, view *reconcile.View) {
	s, r := &d.Status, drill.Proven(view.DrillRuns[d.Name])
	if !view.StoreSynced {
		return
	}
	if r.Run == "" {
		if s.Wanted != "" && s.EndedRun == s.Wanted {
			return // the store has forgotten it
		}
		condition.Unknown(&s.Conditions, api.ConditionPassed, api.ReasonPending, "no coordinator has begun the first run", d.Generation)
		return
	}
	sum := drill.Total(r)
	s.Rehearsed = rehearsed(r.DrillSpec)
	s.Run, s.Phase, s.Reason, s.Message = r.Run, string(r.Phase), r.Reason, short(r.Message+routesNote(r, view))
	s.StartTime, s.Coordinator = &metav1.Time{Time: r.Began}, string(r.Coordinator)
	s.Recovery, s.Connections, s.Failed = "", int64(sum.Connections), int64(sum.Failed)
	if sum.Recovery > 0 {
		s.Recovery = sum.Recovery.Round(time.Millisecond).String()
	}
	if sum.NotRecovered != "" {
		s.Recovery = "not recovered: " + sum.NotRecovered
	}
	s.MissedObjectives, s.Means, s.Readings, s.Loads, s.History = nil, nil, nil, nil, nil
	for _, objective := range sum.Missed[:min(len(sum.Missed), maxMeans)] {
		s.MissedObjectives = append(s.MissedObjectives, string(objective))
	}
	for _, means := range r.Means[:min(len(r.Means), maxMeans)] {
		s.Means = append(s.Means, string(means))
	}
	for _, one := range r.Readings {
		s.Readings = append(s.Readings, reading(r.DrillSpec, one))
	}
	for _, l := range r.Loads {
		one := api.DrillLoad{Cluster: string(l.Cluster), Service: l.Service.String()}
		if l.Load.Known {
			percent := int32(l.Load.PerMille) / 10
			one.Percent = &percent
		}
		s.Loads = append(s.Loads, one)
	}
	for _, h := range r.History {
		s.History = append(s.History, api.DrillResult{
			Run: h.Run, StartTime: metav1.Time{Time: h.Began}, Phase: string(h.Phase), Reason: h.Reason,
			RecoveryUS: h.Recovery.Microseconds(), NotRecovered: h.NotRecovered, Connections: int64(h.Connections), Failed: int64(h.Failed),
		})
	}
	passed(d, view.Self, r)
}

// routesNote continues a run's message if this cluster has routes for a service that was measured.
func routesNote(r federation.DrillRun, view *reconcile.View) string {
	var names []string
	for port, routes := range view.HTTPRouting.Routes() {
		if slices.ContainsFunc(r.Readings, func(one federation.DrillReading) bool { return one.Service == port }) {
			names = append(names, routes...)
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return "; the figures are those of single imports, between which " + strings.Join(slices.Compact(names), ", ") + " in " + string(view.Self) + " routes requests"
}

// maxMeans is how many entries status.means and status.missedObjectives may have.
const maxMeans = 8

// maxMessage is how many characters status.message may have. With more the API server refuses the
// whole status.
const maxMessage = 1024

func short(message string) string {
	if all := []rune(message); len(all) > maxMessage {
		return string(all[:maxMessage-2]) + " …"
	}
	return message
}

// passed is the verdict on the run that is wanted, or on a later one that another cluster has
// asked for; not on an earlier one, nor on one of another spec.
func passed(d *api.FailoverDrill, self federation.ClusterName, r federation.DrillRun) {
	s := &d.Status
	spec, err := Spec(d.Spec)
	asked := federation.Drill{Origin: self, Run: s.Wanted, Ended: s.EndedRun}
	switch {
	case r.Phase.Active():
		condition.Unknown(&s.Conditions, api.ConditionPassed, api.ReasonPending, r.Message, d.Generation)
	case s.Wanted == "":
		condition.Unknown(&s.Conditions, api.ConditionPassed, api.ReasonPending, "no run has been asked for", d.Generation)
	case err != nil || !spec.SameAs(r.DrillSpec):
		condition.Unknown(&s.Conditions, api.ConditionPassed, api.ReasonPending, "the last run, "+r.Run+", was of another spec", d.Generation)
	case !drill.Done(asked, r):
		condition.Unknown(&s.Conditions, api.ConditionPassed, api.ReasonPending, "the run "+s.Wanted+" has not begun", d.Generation)
	case r.Phase == federation.DrillSimulated: // nothing has been rehearsed, and nothing was found
		condition.Unknown(&s.Conditions, api.ConditionPassed, r.Reason, r.Message, d.Generation)
	case r.Phase == federation.DrillPassed:
		condition.True(&s.Conditions, api.ConditionPassed, r.Reason, r.Message, d.Generation)
	default:
		condition.False(&s.Conditions, api.ConditionPassed, r.Reason, r.Message, d.Generation)
	}
}

// tell records an event for each phase that begins.
func (c *Controller) tell(d *api.FailoverDrill, before api.FailoverDrillStatus) {
	s := d.Status
	if s.Phase != before.Phase && federation.DrillPhase(s.Phase).Active() {
		c.events.Eventf(d, nil, corev1.EventTypeNormal, s.Reason, s.Phase, "%s", s.Message)
	}
}

// rehearsed is a run's spec as far as its report tells it.
func rehearsed(s federation.DrillSpec) *api.DrillRehearsal {
	t := s.Target
	out := &api.DrillRehearsal{
		Target: api.DrillTarget{
			Region: some[api.RegionName](t.Region), Cluster: some[api.ClusterName](t.Cluster),
			Gateway: some[string](t.Gateway), ControlPlane: some[string](t.ControlPlane),
		},
		Fault:    api.DrillFault{Type: string(s.Fault.Kind), Delay: lasting(s.Fault.Delay), Jitter: lasting(s.Fault.Jitter)},
		Duration: metav1.Duration{Duration: s.Duration}, ChecksOnly: s.ChecksOnly, LocalCallers: s.LocalCallers,
		Objectives: api.DrillObjectives{RecoveryTime: lasting(s.Objectives.Recovery), Latency: lasting(s.Objectives.Latency)},
	}
	if t.Zone != "" {
		out.Target = api.DrillTarget{Zone: &api.DrillZone{Cluster: api.ClusterName(t.Cluster), Name: string(t.Zone)}}
	}
	if t.From != "" {
		out.Target.Link = &api.DrillLink{From: api.ClusterName(t.From), To: api.ClusterName(t.To)}
	}
	if t.Service != (federation.ServiceName{}) {
		out.Target.Service = &api.DrillService{Namespace: t.Service.Namespace, Name: t.Service.Name}
	}
	var except []api.DrillService
	for _, name := range t.Except.Names() {
		service, _ := federation.ParseServiceName(name) // Spec has read it
		except, out.Target.Except = append(except, api.DrillService(service)), &except
	}
	if k := s.Fault.Kind; k == federation.FaultLoss || k == federation.FaultCapacity || k.Brownout() {
		percent := int32(s.Fault.Part) / 10
		out.Fault.Percent = &percent
	}
	if e := s.Objectives.Errors; e.Known {
		out.Objectives.MaxErrorRate = strconv.FormatFloat(float64(e.PerMille)/10, 'f', -1, 64) + "%"
	}
	return out
}

// some is a name, or nil for none.
func some[To, From ~string](name From) *To {
	if name == "" {
		return nil
	}
	out := To(name)
	return &out
}

func lasting(d time.Duration) *metav1.Duration {
	if d == 0 {
		return nil
	}
	return &metav1.Duration{Duration: d}
}

func reading(s federation.DrillSpec, r federation.DrillReading) api.DrillReading {
	return api.DrillReading{
		Client: string(r.Client), Service: r.Service.String(), From: string(r.From), To: string(r.To),
		DetectedUS: r.Detected.Microseconds(), DecidedUS: r.Decided.Microseconds(), ActiveUS: r.Active.Microseconds(),
		FirstSuccessUS: r.FirstSuccess.Microseconds(), SteadyUS: r.Steady.Microseconds(), StallUS: r.Stall.Microseconds(),
		Connections: int64(r.Connections), Failed: int64(r.Failed), Slow: int64(r.Slow), LatencyUS: r.Latency.Microseconds(),
		FailbackUS: r.Failback.Microseconds(), FailbackFailed: int64(r.FailbackFailed), Before: counts(r.Before), During: counts(r.During),
		Answers: answers(r.Answers), Checks: checkResults(r.Checks), StandbyFailed: drill.StandbyFailed(s, r),
	}
}

func counts(in []uint32) []int64 {
	var out []int64
	for _, n := range in {
		out = append(out, int64(n))
	}
	return out
}
