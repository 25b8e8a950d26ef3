package servicebind

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// BypassOptions say what to bypass.
type BypassOptions struct {
	// Scope is one Service. Without a name it is a namespace, and without that the cluster.
	Scope client.ObjectKey
	// Preview writes nothing.
	Preview bool
	// Ignore are the needs for which no Service is skipped.
	Ignore []boundservice.Need
}

// Bypass leads the callers of bound Services straight to this cluster's pods, and needs no operator. Each Service gets a
// selector, so that Kubernetes keeps its endpoints current, and loses the gateways only once it has a ready pod.
// If some Services are unfinished, it returns all outcomes with the error.
func Bypass(ctx context.Context, kube client.Client, o BypassOptions) ([]Outcome, error) {
	for _, need := range o.Ignore {
		if !slices.Contains(ignorable, need) {
			return nil, fmt.Errorf("--ignore %.40q: want any of %s. Only `causewayctl unbind --force` leads past a fence", need, ignorable)
		}
	}
	kube = client.WithFieldOwner(kube, fieldOwner)
	s, err := takeSurvey(ctx, kube, o.Scope.Namespace)
	if err != nil {
		return nil, err
	}
	keys, err := s.annotated(o.Scope, api.AnnotationImport)
	if err != nil {
		return nil, err
	}
	rules, err := readApplied(ctx, kube, o.Scope.Namespace, s)
	if err != nil {
		return nil, err
	}
	var tasks batch
	for _, key := range keys {
		tasks = append(tasks, &task{Outcome: s.plan(key, rules.needs(s, s.services[key]), o.Ignore), waits: "Kubernetes has not listed a ready pod for it yet, so it keeps the gateways"})
	}
	if o.Preview {
		tasks.each(func(t *task) error {
			if apierrors.IsForbidden(dropOurs(ctx, client.NewDryRunClient(kube), summarize(s.slices[t.Service]))) {
				t.Detail += "; only a running operator can take the gateways out, since you may not delete endpointslices"
			}
			return nil
		})
		return tasks.outcomes(), nil
	}
	tasks.each(func(t *task) error { return s.markBypassed(ctx, kube, t.Service) })
	return tasks.finish(ctx, func() error {
		all, err := listSlices(ctx, kube, o.Scope.Namespace)
		if err == nil {
			tasks.each(func(t *task) error { return t.leaveGateways(ctx, kube, summarize(all[t.Service])) })
		}
		return err
	})
}

// selecting returns the Service whose selector a bypassed one is to have, which may be that one itself; nil is none.
func (s *survey) selecting(service *corev1.Service) *corev1.Service {
	source := s.source(service)
	// The Service that `bind --always` has created follows a bypassed one's ports, and is behind while no operator runs.
	follows := source != nil && boundservice.HoldsSelector(source, service.Name) && !boundservice.FollowsSource(service) &&
		equality.Semantic.DeepEqual(source.Spec.Selector, service.Spec.Selector)
	if ownsSelector(service) || boundservice.SelectsPods(service) && (source == nil || follows) {
		return service
	}
	return source
}

func (s *survey) plan(key client.ObjectKey, needs, ignore []boundservice.Need) Outcome {
	service := s.services[key]
	source := s.selecting(service)
	var causes []string
	for _, need := range needs {
		// With a selector, calls to ready pods take no gateway as it is.
		if need == boundservice.NeedFence || !boundservice.SelectsPods(service) && !slices.Contains(ignore, need) {
			causes = append(causes, describe(need))
		}
	}
	if cause := s.obstacle(service, source); cause != "" {
		causes = append(causes, cause)
	}
	if len(causes) > 0 {
		return Outcome{key, Skipped, strings.Join(causes, "; ")}
	}
	detail := "calls go to the pods of " + source.Name
	if len(needs) > 0 && !ownsSelector(service) {
		detail += fmt.Sprintf(", past its rules %s", needs)
	}
	if boundservice.Bypassed(service) {
		detail += " (marked by an earlier run)"
	}
	return Outcome{key, Planned, detail}
}

// obstacle says why the selector of source, which may be nil, would not serve a Service's callers; "" is that it would.
func (s *survey) obstacle(service, source *corev1.Service) string {
	switch {
	case service.Spec.Type == corev1.ServiceTypeExternalName || service.Spec.ClusterIP == corev1.ClusterIPNone:
		return "it has no cluster IP, so its binding has no effect"
	case source != nil && !boundservice.SelectsPods(source):
		return fmt.Sprintf("the Service %s, which has its endpoints, has no selector to copy: point callers at that Service", source.Name)
	case source == nil || len(summarize(s.slices[client.ObjectKeyFromObject(source)]).pods) == 0:
		return "it has no ready pod in this cluster"
	case source == service:
		return ""
	case s.retired(importKey(service)):
		return fmt.Sprintf("the pods of %s are not exported, or their export is ignored or invalid (`causewayctl unbind` overrides)", source.Name)
	}
	for _, p := range service.Spec.Ports {
		if !slices.ContainsFunc(source.Spec.Ports, func(q corev1.ServicePort) bool { return p.Port == q.Port && p.Protocol == q.Protocol }) {
			return fmt.Sprintf("the Service %s, which has its pods, lacks the port %d/%s: add it there", source.Name, p.Port, p.Protocol)
		}
	}
	key := client.ObjectKeyFromObject(service)
	if what := boundservice.Foreign(s.legacy[key], s.slices[key]); what != "" {
		return "a selector would interfere with another controller: " + what
	}
	return ""
}

// markBypassed writes the mark and the selector at once, so that no interruption leaves a selector that nothing would take back.
func (s *survey) markBypassed(ctx context.Context, kube client.Client, key client.ObjectKey) error {
	b := binder{kube: kube, key: key, service: s.services[key].DeepCopy()}
	return b.patchBypassed(ctx, func() {
		stopEmptying(b.service)
		if source := s.selecting(b.service); source != b.service {
			boundservice.Borrow(b.service, source)
		}
		metav1.SetMetaDataAnnotation(&b.service.ObjectMeta, boundservice.AnnotationBypass, "true")
	})
}

func (t *task) leaveGateways(ctx context.Context, kube client.Client, e endpoints) error {
	if len(e.pods) == 0 {
		return nil
	}
	switch err := dropOurs(ctx, kube, e); {
	case apierrors.IsForbidden(err):
		t.waits = mayNotDelete
	case err != nil:
		return err
	default:
		t.Result = Bypassed
	}
	return nil
}
