package drain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/condition"
	"github.com/causeway-mesh/causeway/controllers/finalizer"
	"github.com/causeway-mesh/causeway/controllers/internal/applied"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
)

// maxLength bounds a drain that has an end.
const maxLength = 720 * time.Hour

// window returns when a drain begins and ends; a zero end is none.
func window(drain *api.Drain) (begins, ends time.Time) {
	begins = cmp.Or(drain.Spec.From, &drain.CreationTimestamp).Time
	switch {
	case drain.Spec.Until != nil:
		ends = drain.Spec.Until.Time
	case drain.Spec.For != nil:
		ends = begins.Add(drain.Spec.For.Duration)
	}
	return begins, ends
}

// expires says whether a drain has ended, and when it is deleted. One from a manifest stays: the next sync would start it again.
func (c *Controller) expires(ctx context.Context, drain *api.Drain) (time.Time, bool) {
	if drain.Status.EndedAt == nil || drain.Status.ObservedGeneration != drain.Generation {
		return time.Time{}, false
	}
	at := drain.Status.EndedAt.Add(KeptFor)
	if c.now().Before(at) {
		return at, true
	}
	if uid, _ := c.applied.Load(drain.Name); uid == drain.UID {
		return at, false
	}
	var whole api.Drain
	err := c.reader.Get(ctx, client.ObjectKeyFromObject(drain), &whole)
	if applied.FromManifest(whole.ObjectMeta) {
		c.applied.Store(drain.Name, drain.UID)
		return at, false
	}
	return at, err == nil
}

// summarize sets the condition Ready: the drain does what its spec asks for at this time.
func summarize(drain *api.Drain) {
	list := &drain.Status.Conditions
	drain.Status.ObservedGeneration = drain.Generation
	if condition.Because(*list, api.ConditionActive, api.ReasonScheduled, api.ReasonEnded) {
		active := meta.FindStatusCondition(*list, api.ConditionActive)
		condition.True(list, api.ConditionReady, active.Reason, active.Message, drain.Generation)
		return
	}
	condition.Summarize(list, drain.Generation, api.ConditionActive)
}

// judgeCopy writes the status of a drain in a cluster that is no author.
func judgeCopy(view *engine.View, drain *api.Drain, d federation.Drain) {
	for _, held := range view.Drains {
		if d.ID.Origin = held.ID.Origin; held.Holds && same(held.Drain, d) {
			condition.True(&drain.Status.Conditions, api.ConditionActive, api.ReasonCopy, fmt.Sprintf("equals the drain of cluster %s, which is in force", held.ID.Origin), drain.Generation)
			return
		}
	}
	condition.False(&drain.Status.Conditions, api.ConditionActive, api.ReasonForbidden, view.NotAnAuthor()+", so nothing is drained: create the Drain in a cluster that is", drain.Generation)
}

// await writes the status of a drain that has not begun. A misspelled place is told now, and not when the work begins.
func (c *Controller) await(ctx context.Context, view *engine.View, drain *api.Drain, d federation.Drain) ctrl.Result {
	reason, message := api.ReasonScheduled, fmt.Sprintf("the drain of %s begins at %s", d.Place(), drain.Spec.From.UTC().Format(time.RFC3339))
	if why := unknownPlace(view, d); why != "" {
		reason, message = api.ReasonUnknownPlace, why
	} else if view.NoAuthor {
		message += ", if an author has it too: " + view.NotAnAuthor()
	}
	condition.False(&drain.Status.Conditions, api.ConditionActive, reason, message, drain.Generation)
	if stored(view, d.ID) != nil && c.engine.RemoveDrain(ctx, d.ID) != nil { // it is of an earlier object of this name
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	}
	return ctrl.Result{RequeueAfter: max(drain.Spec.From.Sub(c.now()), time.Millisecond)}
}

// unknownPlace says that no member is in a drain's region or cluster; "" if one is.
func unknownPlace(view *engine.View, d federation.Drain) string {
	everywhere := federation.Drain{Region: d.Region, Cluster: d.Cluster}
	if d.Zone != "" || slices.ContainsFunc(view.Members, func(m engine.MemberView) bool { return everywhere.Covers(m.Member, d.Service) }) {
		return ""
	}
	return "no member matches " + everywhere.Place() + ": look up the name with `causewayctl status`, and create the Drain again"
}
