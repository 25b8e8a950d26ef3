package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/publish"
	"github.com/causeway-mesh/causeway/federation"
	prediction "github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func activeOf(spec *api.ActiveCluster) federation.Active {
	if spec == nil {
		return federation.Active{}
	}
	out := federation.Active{Cluster: federation.ClusterName(spec.Cluster), Lease: federation.DefaultActiveLease, Paused: spec.Paused}
	out.Promotion = uint32(max(spec.Promotion, 1))
	if spec.Lease != nil {
		out.Lease = spec.Lease.Truncate(time.Millisecond) // as in the store
	}
	return out
}

func activeSpec(a federation.Active) *api.ActiveCluster {
	if !a.IsSet() {
		return nil
	}
	return &api.ActiveCluster{Cluster: api.ClusterName(a.Cluster), Lease: &metav1.Duration{Duration: a.Lease}, Paused: a.Paused, Promotion: number(a)}
}

func number(a federation.Active) int32 { return int32(a.Promotion) } //nolint:gosec // at most federation.MaxPromotion

// refuseClusters checks the clusters of a version that is not published yet.
func refuseClusters(view *reconcile.View, want *federation.Policy) (reason, fault string) {
	switch refusal := view.Fencing().RefusePolicy(want); {
	case refusal.Promotion:
		return api.ReasonNotPromoted, refusal.Message + api.NotPromotedRemedy
	case refusal.Unknown:
		return api.ReasonUnknownCluster, refusal.Message
	default:
		return api.ReasonClusterNotReady, refusal.Message
	}
}

// halfReverted says that a sync has put the old cluster back beside the number that `causewayctl promote` has written; "" if not.
func halfReverted(policy *api.RoutingPolicy) string {
	number, cluster, _ := strings.Cut(policy.Annotations[api.AnnotationPromoted], "=")
	if a := policy.Spec.Active; a != nil && number == fmt.Sprint(a.Promotion) && cluster != string(a.Cluster) {
		return fmt.Sprintf("`causewayctl promote` has given promotion %d to %.63s, and this spec gives the same number to %s: "+
			"put the cluster and the number that it has printed into the manifest, or give a new promotion a higher number", a.Promotion, cluster, a.Cluster)
	}
	return ""
}

// overlapping returns the newest versions of the policies that may speak of p's services, and the exports of those.
func (c *Controller) overlapping(view *reconcile.View, p *federation.Policy) ([]*federation.Policy, map[federation.ServiceName][]federation.Export) {
	return c.overlaps.Of(view, func(view *reconcile.View) *routing.Overlaps {
		all := make([]*federation.Policy, len(view.Policies))
		for i, held := range view.Policies {
			all[i] = &held.Policy
		}
		return routing.NewOverlaps(all, view.Exports)
	}).Of(p)
}

// rivals are the policies that p competes with, and the exports of its services.
func (c *Controller) rivals(view *reconcile.View, p *federation.Policy) ([]*federation.Policy, map[federation.ServiceName][]federation.Export) {
	policies, exports := c.overlapping(view, p)
	return routing.Overtaken(p, policies), exports
}

// dialStandby refuses a promotion that would close a cluster that serves for one that does not answer, or fails its health check.
func (c *Controller) dialStandby(view *reconcile.View, policy *api.RoutingPolicy, want *federation.Policy) (reason, fault string) {
	looker, looks := c.engine.(publish.Looker)
	if !looks || !want.Active.IsSet() || policy.Spec.Active.SkipDial {
		return "", ""
	}
	// A sync may put the old spec back during the look, so its key has no generation.
	look, key := view.Fencing().PromotionLook(want), fmt.Sprintln("promotion", policy.UID, want.Active.Cluster, want.Active.Promotion, c.deafStandbys.Load())
	looking := len(look.Ports) > 0 && !looker.Look(key, func() federation.Look { return look })
	followers := decideFollowers(looker, view.Fencing(), want, key)
	switch d := c.engine.View().Fencing().DecidePromotion(want, looking); d.Action {
	case federation.MoveWait:
		return api.ReasonPending, fmt.Sprintf("the gateways of %s check its pods", want.Active.Cluster)
	case federation.MoveRefuse:
		c.deafStandbys.Add(1)
		return api.ReasonNotPromoted, d.Why + ": check the standby, its targetPort and its health check; if it works only once it is promoted, use --skip-dial or spec.active.skipDial" + api.NotPromotedRemedy
	case federation.MoveProceed, federation.MoveWarn:
	}
	switch followers.Action {
	case federation.MoveWait:
		return api.ReasonPending, "the gateways check the pods of the services that would follow it"
	case federation.MoveRefuse:
		c.deafStandbys.Add(1)
		return api.ReasonNotPromoted, "services that are kept near it would follow, and " + followers.Why + ": repair them; if they work only after the promotion, use --skip-dial or spec.active.skipDial" + api.NotPromotedRemedy
	case federation.MoveProceed, federation.MoveWarn:
	}
	return "", ""
}

// decideFollowers judges the clusters to which a promotion would move the services that are kept near its targets, as a drain does.
// It lets a promotion away from a cluster that is lost or failing proceed.
func decideFollowers(looker publish.Looker, fencing reconcile.Fencing, want *federation.Policy, key string) federation.MoveDecision {
	planned := false
	for port, from := range fencing.ClosedBy(want) {
		if planned = !fencing.InEmergency(from, port); !planned {
			break
		}
	}
	if !planned {
		return federation.MoveDecision{Action: federation.MoveProceed}
	}
	predict := func() prediction.Plan {
		p, _ := looker.Plan(prediction.Change{Apply: []federation.Policy{*want}}) // without a plan the destinations are unknown, which refuses nothing
		p.Services = slices.DeleteFunc(p.Services, func(s prediction.Service) bool { return slices.Contains(want.Targets, s.Port.Service) })
		return p
	}
	if !looker.Look("followers of "+key, func() federation.Look { return predict().Look() }) {
		return federation.MoveDecision{Action: federation.MoveWait}
	}
	return predict().Decide(federation.MoveDrain, false)
}

// activeStatus is nil unless the published version's active cluster binds all its targets.
func (c *Controller) activeStatus(view *reconcile.View, have *reconcile.HeldPolicy) *api.ActiveStatus {
	if have == nil || !have.Active.IsSet() {
		return nil
	}
	active, policies := have.Active, newest(view, have.ID.Namespace)
	var closing, held, unavailable, unleased string
	for _, service := range have.Targets {
		binds := routing.Rule(policies, service, nil).Active
		if binds == nil || binds.Active != active {
			return nil
		}
		state := view.Fencing().FenceState(service, binds)
		if why := view.Fencing().FencePending(service, active.Cluster); why != "" {
			closing = cmp.Or(closing, service.Name+": "+why)
		}
		switch {
		case state.Outdated:
			held = fmt.Sprintf("no cluster serves: the exporters of %s have read a later promotion than this one; run `causewayctl promote`", service.Name)
		case state.Replaced:
			held = fmt.Sprintf("no cluster serves: %s was replaced, and may lack the data; run `causewayctl promote`", active.Cluster)
		case state.AwaitsPrimary != "" && !active.Paused:
			held = fmt.Sprintf("no cluster serves %s: %s. Promote the database there, or run `causewayctl promote` to reopen the old cluster", service.Name, state.AwaitsPrimary)
		case state.Unleased:
			unleased = fmt.Sprintf("%s: waiting for a gateway of %s to take the lease", service.Name, active.Cluster)
		}
		unavailable = cmp.Or(unavailable, state.Unavailable, state.LostPrimary)
	}
	lapsed, lapsing := c.lease(view, active)
	out := &api.ActiveStatus{Cluster: api.ClusterName(active.Cluster), Promotion: number(active)}
	switch {
	case held != "":
		out.Phase, out.Message = api.ActivePaused, held
	case lapsed != "" && !active.Paused:
		out.Phase, out.Message = api.ActiveUnavailable, lapsed
	case closing != "":
		out.Phase, out.Message = api.ActiveClosing, closing+lapsing
	case active.Halted:
		out.Phase, out.Message = api.ActivePaused, fmt.Sprintf("no cluster serves; %s opens when spec.active.paused is removed and spec.active.promotion is raised", active.Cluster)+lapsing
	case active.Paused:
		out.Phase, out.Message = api.ActivePaused, fmt.Sprintf("no cluster serves; %s opens when spec.active.paused is removed", active.Cluster)+lapsing
	case unavailable != "":
		out.Phase, out.Message = api.ActiveUnavailable, "calls fail: "+unavailable
	case unleased != "":
		out.Phase, out.Message = api.ActiveClosing, unleased+lapsing
	default:
		out.Phase, out.Message = api.ActiveOpen, fmt.Sprintf("only %s serves", active.Cluster)+lapsing
	}
	return out
}

// lease says why the active cluster's lease has ended. lapsing, a clause to append, says that it is about to.
func (c *Controller) lease(view *reconcile.View, active federation.Active) (lapsed, lapsing string) {
	at := slices.IndexFunc(view.Members, func(m reconcile.MemberView) bool { return m.Name == active.Cluster })
	away := at < 0 || !view.Members[at].Present
	awayFor := c.away.note(active.Cluster, away, c.now())
	switch {
	case view.Store.Age > active.Lease && view.Self == active.Cluster:
		lapsed = fmt.Sprintf("calls fail: %s has been without the policy store for longer than its lease of %s; see `causewayctl status`", active.Cluster, active.Lease)
	case view.Store.Age > active.Lease:
		lapsed = fmt.Sprintf("the policy store has not answered this cluster for longer than the lease of %s, so calls fail unless %s still reaches it; see `causewayctl status`", active.Lease, active.Cluster)
	case away && (awayFor > active.Lease || at < 0 || view.Members[at].Verdict.Kind == federation.ClusterDown):
		lapsed = fmt.Sprintf("calls fail: %s does not reach the policy store, and is down or has lost its lease of %s; repair it, or run `causewayctl promote`", active.Cluster, active.Lease)
	}
	if away {
		lapsing = fmt.Sprintf("; %s does not reach the policy store, and stops serving when its lease of %s ends", active.Cluster, active.Lease)
	}
	return lapsed, lapsing
}

// absences remembers since when active clusters have been seen without the policy store.
type absences struct {
	mu    sync.Mutex
	since map[federation.ClusterName]time.Time
}

// note returns for how long the cluster has been away.
func (a *absences) note(cluster federation.ClusterName, away bool, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	since, known := a.since[cluster]
	switch {
	case !away:
		delete(a.since, cluster)
	case known:
		return now.Sub(since)
	case a.since == nil:
		a.since = map[federation.ClusterName]time.Time{cluster: now}
	default:
		a.since[cluster] = now
	}
	return 0
}

// fenceSafety sets ConditionFenceSafe, or removes it if no target has an active cluster.
func fenceSafety(view *reconcile.View, policy *api.RoutingPolicy, have *reconcile.HeldPolicy, targets []federation.ServiceName) {
	var reason string
	var risks []string
	risk := func(why, message string) { reason, risks = cmp.Or(reason, why), append(risks, message) }
	conditions, fenced := &policy.Status.Conditions, have != nil && have.Active.IsSet()
	for i := 0; policy.Spec.Active == nil && len(risks) == 0 && i < len(targets); i++ {
		if binds := routing.Rule(newest(view, policy.Namespace), targets[i], nil).Active; binds != nil && binds.ID == federation.KeptFenceOf(binds.ID.Origin, targets[i]) {
			risk(api.ReasonFenceKept, fmt.Sprintf("only %s may serve %s, whose fence has outlived its policy: put spec.active back, or run `causewayctl unfence %[2]s`", binds.Active.Cluster, targets[i]))
		}
	}
	if fenced && view.Store.Warning != "" {
		risk(api.ReasonStoreAtRisk, "the targets stop one lease after the policy store does: "+view.Store.Warning+". "+explain.StoreRemedy)
	}
	switch {
	case len(risks) > 0:
		condition.False(conditions, api.ConditionFenceSafe, reason, strings.Join(risks, "; "), policy.Generation)
	case fenced:
		condition.True(conditions, api.ConditionFenceSafe, api.ReasonFenceSafe, "only a higher spec.active.promotion opens another cluster", policy.Generation)
	default:
		meta.RemoveStatusCondition(conditions, api.ConditionFenceSafe)
	}
}
