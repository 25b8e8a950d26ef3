package serviceimport

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

const (
	// labelKeptSince is on a derived Service that has outlived its import. It says since when, in seconds since 1970.
	labelKeptSince = api.GroupName + "/kept-since"
	// addressRetention is how long such a Service keeps its cluster IP for an import that comes back.
	addressRetention = 5 * time.Minute
	// maxKeptAddresses bounds these Services in a cluster; the oldest go first.
	maxKeptAddresses = 256
	// releaseEvery is how often both limits are applied.
	releaseEvery = 5 * time.Second
)

// keepAddresses lets the derived Services of an import outlive it, so that a caller who has cached an address still
// has the right one if the service is exported again. They lose their slices, so kube-proxy refuses calls meanwhile.
func (c *Controller) keepAddresses(ctx context.Context, name federation.ServiceName) error {
	services, err := c.podServices(ctx, name)
	if err != nil {
		return err
	}
	services = slices.DeleteFunc(services, func(s *corev1.Service) bool { return s.Annotations[api.AnnotationPodHostname] != "true" })
	var own corev1.Service
	if err := c.client.Get(ctx, client.ObjectKey{Namespace: name.Namespace, Name: DerivedName(name)}, &own); client.IgnoreNotFound(err) != nil {
		return err
	}
	for _, s := range append(services, &own) {
		if !managed(s) || isKept(s) {
			continue
		}
		want := s.DeepCopy()
		want.OwnerReferences, want.Labels[labelKeptSince] = nil, strconv.FormatInt(c.now().Unix(), 10)
		delete(want.Annotations, api.AnnotationEgressPorts) // they may go to another import
		if err := errors.Join(c.dropGatewaySlices(ctx, s, federation.TCP), c.dropGatewaySlices(ctx, s, federation.UDP), client.IgnoreNotFound(c.patch(ctx, s, want))); err != nil {
			return err
		}
	}
	return nil
}

// isKept is false for a Service that has an import again. Release 0.5.0 leaves the label on such a one.
func isKept(s *corev1.Service) bool {
	return metav1.HasLabel(s.ObjectMeta, labelKeptSince) && metav1.GetControllerOf(s) == nil
}

// keptSince is 1970 for a label that cannot be read.
func keptSince(s *corev1.Service) time.Time {
	seconds, _ := strconv.ParseInt(s.Labels[labelKeptSince], 10, 64)
	return time.Unix(seconds, 0)
}

// keepReleasing runs releaseAddresses, on the leader.
func (c *Controller) keepReleasing(ctx context.Context) error {
	for tick := time.Tick(releaseEvery); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
			if err := c.releaseAddresses(ctx, maxKeptAddresses); err != nil {
				log.FromContext(ctx).Error(err, "releasing the addresses of deleted imports")
			}
		}
	}
}

// releaseAddresses deletes the kept Services whose retention is over, and all but the newest limit.
func (c *Controller) releaseAddresses(ctx context.Context, limit int) error {
	var list corev1.ServiceList
	if err := c.client.List(ctx, &list, client.HasLabels{labelKeptSince}); err != nil {
		return err
	}
	kept := slices.DeleteFunc(list.Items, func(s corev1.Service) bool { return !managed(&s) || !isKept(&s) })
	slices.SortFunc(kept, func(a, b corev1.Service) int { return keptSince(&b).Compare(keptSince(&a)) })
	var failed []error
	for i := range kept {
		if s := &kept[i]; i >= limit || c.now().Sub(keptSince(s)).Abs() >= addressRetention {
			// A conflict means that an import may have taken it back.
			if err := c.client.Delete(ctx, s, client.Preconditions{ResourceVersion: &s.ResourceVersion}); !apierrors.IsConflict(err) {
				failed = append(failed, client.IgnoreNotFound(err))
			}
		}
	}
	return errors.Join(failed...)
}
