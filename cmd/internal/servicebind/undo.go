package servicebind

import (
	"context"
	"errors"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// DefaultSteady outlasts the 8 s for which an operator that has just started keeps the addresses of earlier gateways.
const DefaultSteady = 10 * time.Second

// UndoOptions say which bypasses to end.
type UndoOptions struct {
	// Scope and Preview are as in BypassOptions.
	Scope   client.ObjectKey
	Preview bool
	// Steady is how long the operator has to offer gateways before a Service gives up its pods.
	Steady time.Duration
}

// UndoBypass binds bypassed Services as they were. A Service keeps its pods until a running operator offers gateways.
// If some Services are unfinished, it returns all outcomes with the error.
func UndoBypass(ctx context.Context, kube client.Client, o UndoOptions) ([]Outcome, error) {
	kube = client.WithFieldOwner(kube, fieldOwner)
	s, err := takeSurvey(ctx, kube, o.Scope.Namespace)
	if err != nil {
		return nil, err
	}
	keys, err := s.annotated(o.Scope, boundservice.AnnotationBypass)
	if err != nil {
		return nil, err
	}
	var tasks batch
	for _, key := range keys {
		_, detail := s.givesBack(s.services[key])
		tasks = append(tasks, &task{
			Outcome: Outcome{key, Planned, detail},
			waits:   "it keeps its own pods until an operator has offered gateways for " + o.Steady.String() + ": see `causewayctl check`",
		})
	}
	if o.Preview {
		return tasks.outcomes(), nil
	}
	tasks.each(func(t *task) error { return s.beginUndo(ctx, kube, t) })
	offered := map[client.ObjectKey]time.Time{} // since when
	return tasks.finish(ctx, func() error {
		s, err := takeSurvey(ctx, kube, o.Scope.Namespace)
		if err != nil {
			return err
		}
		now := time.Now()
		for _, key := range keys {
			if !s.offersGateways(key) {
				delete(offered, key)
			} else if offered[key].IsZero() {
				offered[key] = now
			}
		}
		tasks.each(func(t *task) error {
			if service := s.services[t.Service]; service == nil || service.Annotations[boundservice.AnnotationBypass] != boundservice.BypassEnding {
				return errors.New("somebody has deleted, replaced or bypassed it meanwhile")
			}
			if since, ok := offered[t.Service]; !ok || now.Sub(since) < o.Steady {
				return nil
			}
			return s.endUndo(ctx, kube, t)
		})
		return nil
	})
}

// givesBack says whether the end of its bypass takes a Service's selector away, and what its calls do then.
func (s *survey) givesBack(service *corev1.Service) (yes bool, detail string) {
	const fallsBack = "calls go to the import while none of its own pods is ready"
	switch source := s.source(service); {
	case importKey(service).Name == "":
		return false, "it is no longer bound"
	case !boundservice.SelectsPods(service):
	case boundservice.BorrowedSelector(service) == nil:
		return false, fallsBack
	case source == nil || s.exports[importKey(service)] == nil:
		return false, "it keeps the selector, because no export has its pods any more: " + fallsBack
	case ownsSelector(service) && !maps.Equal(service.Spec.Selector, source.Spec.Selector):
		return false, "it keeps the selector that a sync has given it: " + fallsBack
	}
	return true, "all calls take the gateways"
}

// beginUndo asks the operator for slices. It deletes those on standby, since only new ones prove that an operator runs.
func (s *survey) beginUndo(ctx context.Context, kube client.Client, t *task) error {
	b := binder{kube: kube, key: t.Service, service: s.services[t.Service].DeepCopy()}
	if boundservice.BorrowedSelector(b.service) == nil || importKey(b.service).Name == "" {
		return s.endUndo(ctx, kube, t)
	}
	if e := summarize(s.slices[t.Service]); boundservice.SelectsPods(b.service) && len(e.pods) > 0 {
		err := dropOurs(ctx, kube, e)
		if apierrors.IsForbidden(err) {
			err = b.letOperatorDrop(ctx)
		}
		if err != nil {
			return err
		}
	}
	return b.markBypass(ctx, boundservice.BypassEnding)
}

func (s *survey) offersGateways(key client.ObjectKey) bool {
	if s.services[key] == nil {
		return false
	}
	imported := s.imports[importKey(s.services[key])]
	return imported != nil && meta.IsStatusConditionTrue(imported.Status.Conditions, string(mcs.ServiceImportConditionReady)) && summarize(s.slices[key]).imported != ""
}

// endUndo removes the marks last, so that another run finds an interrupted one's work.
func (s *survey) endUndo(ctx context.Context, kube client.Client, t *task) error {
	b := binder{kube: kube, key: t.Service, service: s.services[t.Service].DeepCopy()}
	yes, detail := s.givesBack(b.service)
	if yes && boundservice.BorrowedSelector(b.service) != nil {
		if err := b.patch(ctx, func() { stopEmptying(b.service); boundservice.GiveBack(b.service) }); err != nil {
			return err
		}
		if err := b.settle(ctx); err != nil {
			return err
		}
	}
	t.Result, t.Detail = Restored, detail
	return b.patch(ctx, func() { forgetBypass(b.service) })
}
