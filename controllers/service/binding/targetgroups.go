package binding

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// targetGroupsInterval is the pause between two lists of the TargetGroupBindings, and the timeout of one.
const targetGroupsInterval = 30 * time.Second

// +kubebuilder:rbac:groups=elbv2.k8s.aws;eks.amazonaws.com,resources=targetgroupbindings,verbs=list

// pollTargetGroups keeps c.targeted current until ctx ends. It polls because an informer fails without the CRD, which may
// come and go. It asks nothing of the API server while no Service is bound.
func (c *Controller) pollTargetGroups(ctx context.Context) error {
	logged := ""
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if len(c.boundIn(ctx, "")) == 0 {
			c.targeted.Store(nil)
			return
		}
		err := c.readTargetGroups(ctx)
		if err == nil {
			logged = ""
		} else if ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			log.FromContext(ctx).Error(err, "changes to TargetGroupBindings have no effect on bound Services. If a right is missing, upgrade the chart, or apply config/rbac")
		}
	}, c.pollInterval)
	return nil
}

// readTargetGroups lists the TargetGroupBindings once, and has all bound Services reconciled if that changes c.targeted.
func (c *Controller) readTargetGroups(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, targetGroupsInterval)
	defer cancel()
	bindings, err := boundservice.TargetGroupBindings(ctx, c.reader)
	if err != nil {
		return err
	}
	next := sets.New[client.ObjectKey]()
	for _, b := range bindings {
		if b.TargetsPods {
			next.Insert(b.Service)
		}
	}
	if last := c.targeted.Swap(&next); last == nil || !last.Equal(next) {
		select {
		case c.targetsChanged <- event.GenericEvent{Object: &corev1.Service{}}:
		default:
		}
	}
	return nil
}
