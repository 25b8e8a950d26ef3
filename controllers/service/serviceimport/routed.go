package serviceimport

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// routedEvery is the pause between two looks at all imports. One writes at most routedWrites conditions, and
	// beyond those one for each of as many namespaces.
	routedEvery, routedWrites = 2 * time.Second, 20
	// routedYield is how long a look waits, once, after another object of an import was written.
	routedYield = time.Second
	// routedDwell is the time left of a dwell that is not worth a write.
	routedDwell = 10 * time.Second
)

// conditionWriter is the state of keepRouted and the goroutines that it starts.
type conditionWriter struct {
	running sync.WaitGroup

	mu     sync.Mutex // guards what follows
	causes toldCauses
	// busy are the namespaces whose conditions are being written.
	busy map[string]bool
}

// keepRouted keeps the conditions Routed and CallsHealthy of all imports up to date, on the leader. It is apart from Reconcile, so that no
// EndpointSlice ever waits behind it.
func (c *Controller) keepRouted(ctx context.Context) error {
	defer c.conditions.running.Wait()
	for tick := time.Tick(routedEvery); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
		}
		if yield := routedYield - time.Since(time.Unix(0, c.wrote.Load())); yield > 0 {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(min(yield, routedYield)):
			}
		}
		c.writeRouted(ctx)
	}
}

// writeRouted begins to write some of the conditions that are out of date, with a goroutine for each namespace. What is left or
// fails is tried again with the next look.
func (c *Controller) writeRouted(ctx context.Context) {
	view := c.engine.View()
	var list mcs.ServiceImportList
	if !view.Leading || c.client.List(ctx, &list, client.MatchingLabels{api.LabelManagedBy: api.ManagedBy}, client.UnsafeDisableDeepCopy) != nil {
		return
	}
	w := &c.conditions
	w.mu.Lock()
	defer w.mu.Unlock()
	w.causes.keepOnly(list.Items)
	due, total := map[string][]*mcs.ServiceImport{}, 0
	// A cache lists in any order, so no import waits for ever behind others that keep changing.
	for n := range list.Items {
		i := &list.Items[n]
		first := due[i.Namespace] == nil && len(due) < routedWrites
		if !w.busy[i.Namespace] && (first || total < routedWrites) && c.changeOf(view, i).due() {
			due[i.Namespace], total = append(due[i.Namespace], i), total+1
		}
	}
	for namespace, imports := range due {
		w.busy[namespace] = true
		w.running.Go(func() {
			for _, i := range imports {
				c.writeConditions(ctx, i)
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			delete(w.busy, namespace)
		})
	}
}

// conditionChange is what an import's conditions should become.
type conditionChange struct {
	conditions []metav1.Condition
	// was and now are Routed, and rerouted says that they differ. causeWritten is set if CallsHealthy has changed.
	was          *metav1.Condition
	now          metav1.Condition
	rerouted     bool
	causeWritten func()
}

func (c conditionChange) due() bool { return c.rerouted || c.causeWritten != nil }

// changeOf does not change have. The caller holds conditions.mu.
func (c *Controller) changeOf(view *reconcile.View, have *mcs.ServiceImport) conditionChange {
	conditions := slices.Clone(have.Status.Conditions)
	was := meta.FindStatusCondition(have.Status.Conditions, api.ConditionRouted)
	now, known := routed(view, have)
	rerouted := known && (was == nil || was.Reason != now.Reason || was.Message != now.Message || was.ObservedGeneration != now.ObservedGeneration)
	if rerouted {
		if was != nil && was.Message != now.Message {
			meta.RemoveStatusCondition(&conditions, now.Type) // its time is that of the route
		}
		meta.SetStatusCondition(&conditions, now)
	}
	causeWritten := c.conditions.causes.update(view, have, &conditions, rerouted, c.now())
	return conditionChange{conditions: conditions, was: was, now: now, rerouted: rerouted, causeWritten: causeWritten}
}

// writeConditions goes by the newest view, because earlier writes may have been slow.
func (c *Controller) writeConditions(ctx context.Context, have *mcs.ServiceImport) {
	c.conditions.mu.Lock()
	change := c.changeOf(c.engine.View(), have)
	c.conditions.mu.Unlock()
	if !change.due() {
		return
	}
	want := have.DeepCopy()
	want.Status.Conditions = change.conditions
	if c.client.Status().Patch(ctx, want, client.MergeFromWithOptions(have, client.MergeFromWithOptimisticLock{})) != nil {
		return
	}
	if change.causeWritten != nil {
		c.conditions.mu.Lock()
		change.causeWritten()
		c.conditions.mu.Unlock()
	}
	switch was, now := change.was, change.now; {
	case !change.rerouted || was != nil && was.Message == now.Message:
	case now.Reason != api.ReasonAsPlanned:
		c.events.Eventf(want, nil, corev1.EventTypeWarning, now.Reason, "Route", "%.1000s", now.Message)
	case was != nil:
		c.events.Eventf(want, nil, corev1.EventTypeNormal, now.Reason, "Route", "%.1000s", now.Message)
	}
}

// routed says where an import's calls go and why. It has no figures, which would change all the time.
func routed(view *reconcile.View, i *mcs.ServiceImport) (_ metav1.Condition, known bool) {
	ascending, worst := []string{api.ReasonAsPlanned, api.ReasonClusterImpaired, api.ReasonCallsFail, api.ReasonNoEligibleCluster}, 0
	var texts []string
	for _, p := range i.Spec.Ports {
		port := federation.ExportedPort{Port: uint16(p.Port), Protocol: federation.Protocol(p.Protocol)}.Of(nameOf(i)) //nolint:gosec // the schema bounds it
		if d, decided := view.Decisions[port]; decided {
			reason, text := destination(&d)
			worst, texts = max(worst, slices.Index(ascending, reason)), append(texts, "port "+port.PortText()+": "+text)
		}
	}
	out := metav1.Condition{Type: api.ConditionRouted, Status: metav1.ConditionTrue, Reason: ascending[worst], Message: firstOf(texts, ". "), ObservedGeneration: i.Generation}
	if out.Reason == api.ReasonCallsFail || out.Reason == api.ReasonNoEligibleCluster {
		out.Status = metav1.ConditionFalse
	}
	return out, len(texts) > 0
}

func destination(d *routing.Decision) (reason, text string) {
	var to, notes []string
	impaired, failing := false, false
	for i := range d.Candidates {
		c := &d.Candidates[i]
		if c.Share > 0 && !c.Left {
			to = append(to, string(c.Cluster))
			link := c.Degraded.Symptom == federation.SymptomLoss || c.Degraded.Symptom == federation.SymptomQueueing
			failing = failing || !c.Degraded.IsZero() && c.Degraded.Moved == 0 && !c.Degraded.Advisory() && !link
		}
		if c.Held {
			notes = append(notes, fmt.Sprintf("%s waits for `causewayctl failback %s`", c.Cluster, d.Port.Service))
		}
		if c.Behind && c.In {
			notes = append(notes, fmt.Sprintf("%s is not near %s", c.Cluster, c.Apart.Service))
		}
		if reported := c.Reason == routing.ReasonDegraded && c.Degraded.Advisory(); c.Impaired() && !reported || !c.In {
			impaired, notes = impaired || c.Impaired(), append(notes, fmt.Sprintf("%s: %s", c.Cluster, c.Reason))
		}
	}
	slices.Sort(to)
	slices.Sort(notes)
	if d.Waiting && d.DwellLeft > routedDwell {
		notes = append(notes, fmt.Sprintf("the dwell ends within %d min", d.DwellLeft/time.Minute+1))
	}
	reason, text = api.ReasonAsPlanned, "calls go to "+firstOf(to, ", ")+", ordered by "+d.OrderedBy()
	switch winner, served := d.Winner(); {
	case !served || winner.Verdict.Kind.Dead() && winner.Via == "":
		reason, text = api.ReasonNoEligibleCluster, "no cluster can take calls"
	case failing:
		reason = api.ReasonCallsFail
	case d.Shed > 0:
		reason, text = api.ReasonCallsFail, text+", and some are refused for lack of capacity"
	case impaired:
		reason = api.ReasonClusterImpaired
	}
	if len(notes) > 0 {
		text += " (" + firstOf(notes, ", ") + ")"
	}
	return reason, text
}

func firstOf(all []string, separator string) string { return federation.Abridge(all, separator, 8) }
