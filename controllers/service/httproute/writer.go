package httproute

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
)

// statusChange is a route as it was read, and the status.parents that it should have. Both are read only.
type statusChange struct {
	route   client.Object
	parents []gatewayapi.RouteParentStatus
}

// statusWriter writes statuses apart from the compiling, so that a slow API server delays no rule.
type statusWriter struct {
	client client.Client
	events events.EventRecorder
	// pending carries the routes whose status is out of date from offer to run. It is never closed.
	// Its buffer is 1, and a newer list replaces one that waits.
	pending chan []statusChange
}

// offer may be called by one goroutine only.
func (w *statusWriter) offer(changes []statusChange) {
	select {
	case <-w.pending:
	default:
	}
	w.pending <- changes
}

// run writes each list of changes, and repeats those that fail until the next list arrives.
func (w *statusWriter) run(ctx context.Context) {
	var (
		changes []statusChange
		retry   <-chan time.Time
	)
	for {
		select {
		case <-ctx.Done():
			return
		case changes = <-w.pending:
		case <-retry:
		}
		var failed []statusChange
		for _, change := range changes {
			if err := w.write(ctx, change); err != nil {
				if len(failed) == 0 && ctx.Err() == nil {
					log.FromContext(ctx).Error(err, "writing the status", "route", client.ObjectKeyFromObject(change.route))
				}
				failed = append(failed, change)
			}
			if len(w.pending) > 0 && len(failed) == 0 {
				break // the newer list has the rest
			}
		}
		if changes, retry = failed, nil; len(failed) > 0 {
			retry = time.After(retryInterval)
		}
	}
}

// write writes nothing if the route has changed since it was read: the watch brings it again.
func (w *statusWriter) write(ctx context.Context, change statusChange) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	next := change.route.DeepCopyObject().(client.Object) //nolint:errcheck // the same type
	wanted := gatewayapi.RouteStatus{Parents: change.parents}
	statusOf(next).Parents = append([]gatewayapi.RouteParentStatus{}, wanted.DeepCopy().Parents...) // the CRD refuses null
	if err := w.client.Status().Patch(ctx, next, client.MergeFromWithOptions(change.route, client.MergeFromWithOptimisticLock{})); err != nil {
		if apierrors.IsConflict(err) {
			return nil
		}
		return client.IgnoreNotFound(err)
	}
	for _, entry := range change.parents {
		if entry.ControllerName == controllerName {
			condition.Events(w.events, next, conditionsFor(change.route, entry.ParentRef), entry.Conditions)
		}
	}
	return nil
}

func conditionsFor(o client.Object, ref gatewayapi.ParentReference) []metav1.Condition {
	for _, entry := range statusOf(o).Parents {
		if isOurs(entry, ref) {
			return entry.Conditions
		}
	}
	return nil
}
