package export

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/runtime/kinds"
	"github.com/causeway-mesh/causeway/controllers/service/isolation"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/kept"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// LiftDelayVariable is the environment variable that replaces kept.DefaultDelay.
const LiftDelayVariable = "CAUSEWAY_LIFT_DELAY"

// maxLiftDelay bounds LiftDelayVariable.
const maxLiftDelay = time.Hour

// ParseLiftDelay reads the value of LiftDelayVariable. An empty one is 0, which stands for the default.
func ParseLiftDelay(text string) (time.Duration, error) {
	if text = strings.TrimSpace(text); text == "" {
		return 0, nil
	}
	delay, err := time.ParseDuration(text)
	if err != nil || delay < kept.MinDelay || delay > maxLiftDelay {
		return 0, fmt.Errorf("%s is %.40q: want a duration from %s to %s", LiftDelayVariable, text, kept.MinDelay, maxLiftDelay)
	}
	return delay, nil
}

// WithLiftDelay sets how long the rules of a deleted policy stay in force for other exporters; 0 is kept.DefaultDelay.
func (c *Controller) WithLiftDelay(delay time.Duration) *Controller {
	c.liftDelay = delay
	return c
}

// WithSwept sets the function that returns kept.Local.Swept for a namespace.
func (c *Controller) WithSwept(swept func(namespace string) []uint64) *Controller {
	c.swept = swept
	return c
}

// deletion is a wait for what else goes with the deleted policies of a service.
type deletion struct {
	memory kept.Memory
	// due is when the service has to be looked at again; zero if no time changes anything.
	due time.Time
}

var errNotSynced = errors.New("the operator has not read the policy store yet")

// shareRestrictions brings what the store has of this cluster's word on a service's restrictions up to date. It goes before a
// change of the export, so that other exporters never wait for rules that the export announces. export is nil if there
// is none or it is being deleted, and pods is nil unless the export is about to be published.
func (c *Controller) shareRestrictions(ctx context.Context, view *reconcile.View, name federation.ServiceName, export *mcs.ServiceExport, pods *isolation.Finding) error {
	if view.NameConflict != "" {
		return nil
	}
	local := view.LocalRestrictions(name)
	local.Published, local.Isolation, local.Delay = pods != nil, isolationOf(pods), c.liftDelay
	if local.Delay == 0 {
		local.Delay = kept.DefaultDelay
	}
	if export != nil {
		local.Export = string(export.UID)
	}
	if c.swept != nil {
		local.Swept = c.swept(name.Namespace)
	}
	service := view.Access.Stored(name)
	if view.Access.Unreadable != "" && service.Deleted(&local) != "" { // unless their CRD has gone, the policies may still be there
		losses, _ := c.findLosses(ctx, name.Namespace)
		local.AccessUnread = local.AccessUnread || !losses.AccessKindGone
	}
	c.awaitDeletion(ctx, service, &local)
	next, changed := view.Access.ToShare(name, &local)
	switch {
	case !changed:
		return nil
	case !view.StoreSynced:
		return errNotSynced
	}
	err := c.engine.SetSharedAccess(ctx, next)
	if pods == nil && errors.Is(err, policystore.ErrTooLarge) { // the earlier word stays, and must not hold up a withdrawal
		return nil
	}
	return err
}

func isolationOf(pods *isolation.Finding) kept.Isolation {
	switch {
	case pods != nil && len(pods.Policies) > 0:
		return kept.Isolated
	case pods == nil || pods.Uncertain:
		return kept.IsolationUnknown
	}
	return kept.NotIsolated
}

// awaitDeletion tells local how long some policies have been missing, and what else has gone. While that is unknown, no time has passed.
func (c *Controller) awaitDeletion(ctx context.Context, service *kept.Service, local *kept.Local) {
	var err error
	if service.NeedsLosses(local) {
		var losses kept.Losses
		losses, err = c.findLosses(ctx, service.Name.Namespace)
		losses.AccessKindGone = losses.AccessKindGone || local.AccessKindGone
		local.Losses = losses
	}
	stored, _ := c.deletions.Load(service.Name)
	was, _ := stored.(deletion)
	now := c.now()
	wait := deletion{memory: service.Remember(was.memory, local, now)}
	switch {
	case wait.memory.Empty():
		c.deletions.Delete(service.Name)
		return
	case wait.memory.Deleted == "":
	case err != nil:
		log.FromContext(ctx).Error(err, "the rules of deleted policies stay in force", "policies", wait.memory.Deleted)
		local.Waited, wait.due = 0, now.Add(finalizer.Retry)
	case local.Waited < kept.MinDelay:
		wait.due = wait.memory.Since.Add(kept.MinDelay)
	case local.Waited < local.Delay:
		wait.due = wait.memory.Since.Add(local.Delay)
	}
	c.deletions.Store(service.Name, wait)
}

// findLosses asks the API server itself, because a cache may show a deleted policy before its terminating namespace.
func (c *Controller) findLosses(ctx context.Context, namespace string) (found kept.Losses, err error) {
	ctx, cancel := context.WithTimeout(ctx, readPodsWithin)
	defer cancel()
	var ns corev1.Namespace
	if err = c.uncached.Get(ctx, client.ObjectKey{Name: namespace}, &ns); client.IgnoreNotFound(err) != nil {
		return found, fmt.Errorf("reading the namespace %s: %w", namespace, err)
	}
	if found.NamespaceGone = err != nil || !ns.DeletionTimestamp.IsZero(); found.NamespaceGone {
		return found, nil
	}
	for gone, list := range map[*bool]client.ObjectList{&found.AccessKindGone: &api.AccessPolicyList{}, &found.RoutingKindGone: &api.RoutingPolicyList{}} {
		// The selector matches nothing: only the kind's existence matters.
		err := c.uncached.List(ctx, list, client.InNamespace(namespace), client.MatchingFields{"metadata.name": "-"})
		if *gone = meta.IsNoMatchError(err) || apierrors.IsNotFound(err); err != nil && !*gone && !apierrors.IsForbidden(err) {
			return kept.Losses{}, fmt.Errorf("listing policies: %w", err)
		}
	}
	if c.server == nil {
		return found, nil
	}
	// A CRD that is being deleted is still listed, for seconds after its last object has gone.
	absent, err := kinds.FindAbsent(ctx, c.server)
	found.AccessKindGone = found.AccessKindGone || absent.Has("accesspolicies."+api.GroupName)
	found.RoutingKindGone = found.RoutingKindGone || absent.Has("routingpolicies."+api.GroupName)
	return found, err
}

// afterDeletion adds the next look at a service's deleted policies to a result.
func (c *Controller) afterDeletion(name federation.ServiceName, result ctrl.Result) ctrl.Result {
	stored, _ := c.deletions.Load(name)
	if wait, _ := stored.(deletion); !wait.due.IsZero() {
		after := wait.due.Sub(c.now())
		if after <= 0 { // this reconcile has not come as far
			after = finalizer.Retry
		}
		if result.RequeueAfter == 0 || after < result.RequeueAfter {
			result.RequeueAfter = after
		}
	}
	return result
}
