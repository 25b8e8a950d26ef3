package binding

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/retry"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

const (
	// maxDirectPods bounds the pods in boundservice.AnnotationDirect. otherPods stands for the rest, and for endpoints that are no pods.
	maxDirectPods = 64
	otherPods     = "*"
	// No watch tells of the end of a pod, so those on record are looked at this often: beside a fence, and without one.
	recheckFenced, recheckUnfenced = 10 * time.Second, 5 * time.Minute
)

// +kubebuilder:rbac:groups="",resources=pods,verbs=list

// recordDirect adds the pods to which a Service leads its callers to boundservice.AnnotationDirect: in a fallback or a bypass, and
// while it loses its selector. A selector that is meant to stay is recorded only beside a fence, which spares a write for each new pod.
func (c *Controller) recordDirect(ctx context.Context, service *corev1.Service, fenced bool) error {
	imported := service.Annotations[api.AnnotationImport]
	if imported == "" {
		return nil
	}
	list, err := c.slicesOf(ctx, client.ObjectKeyFromObject(service))
	ownPods := fenced || !boundservice.SelectsPods(service) || boundservice.BorrowedSelector(service) != nil || metav1.HasAnnotation(service.ObjectMeta, boundservice.AnnotationMoving)
	pods := readyPods(slices.DeleteFunc(list, func(s discoveryv1.EndpointSlice) bool {
		return s.Labels[boundservice.LabelLocalPods] == "" && (boundservice.Ours(&s) || !ownPods)
	}))
	if len(pods) == 0 {
		return err
	}
	return c.changeDirect(ctx, client.ObjectKey{Namespace: service.Namespace, Name: derivedName(service.Namespace, imported)}, func(record sets.Set[string]) {
		for _, pod := range sets.List(pods.Difference(record)) {
			if len(record) >= maxDirectPods {
				pod = otherPods
			}
			record.Insert(pod)
		}
	})
}

// pruneDirect takes the pods that have ended off a derived Service's record. It returns when to look again; 0 is no need.
func (c *Controller) pruneDirect(ctx context.Context, derived *corev1.Service) (time.Duration, error) {
	pods, name := directPods(derived).Delete(otherPods), derived.Labels[mcs.LabelServiceName]
	if len(pods) == 0 || derived.Name != derivedName(derived.Namespace, name) {
		return 0, nil
	}
	// Pods that still serve cost no request. Reads of the cache fail only when it is closed.
	serving := c.boundTo(ctx, derived.Namespace, derived.Name)
	if source, _, _ := c.localSource(ctx, derived.Namespace, name); source != nil {
		serving = append(serving, *source)
	}
	for i := range serving {
		list, _ := c.slicesOf(ctx, client.ObjectKeyFromObject(&serving[i]))
		pods = pods.Difference(readyPods(list))
	}
	var ended []string
	for _, pod := range sets.List(pods)[:min(len(pods), maxDirectPods)] {
		if runs, err := c.podRuns(ctx, derived.Namespace, pod); err != nil {
			return 0, err
		} else if !runs {
			ended = append(ended, pod)
		}
	}
	recheck := recheckUnfenced
	if imported, _ := find[mcs.ServiceImport](ctx, c.client, derived.Namespace, name); boundservice.Fenced(imported) {
		recheck = recheckFenced
	}
	return recheck, c.changeDirect(ctx, client.ObjectKeyFromObject(derived), func(record sets.Set[string]) { record.Delete(ended...) })
}

// podRuns asks the API server, because a pod that has left its Service, as a demoted primary does, keeps its connections.
func (c *Controller) podRuns(ctx context.Context, namespace, pod string) (bool, error) {
	name, uid, _ := strings.Cut(pod, "/")
	var list corev1.PodList // the operator may list pods, but not get them
	if err := c.reader.List(ctx, &list, client.InNamespace(namespace), client.MatchingFields{"metadata.name": name}); err != nil {
		return false, fmt.Errorf("reading pod %s: %w", name, err)
	}
	return slices.ContainsFunc(list.Items, func(p corev1.Pod) bool {
		return (uid == "" || string(p.UID) == uid) && p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed
	}), nil
}

// changeDirect writes a derived Service's record, if change alters it.
func (c *Controller) changeDirect(ctx context.Context, key client.ObjectKey, change func(record sets.Set[string])) error {
	var reader client.Reader = c.client
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		derived, err := find[corev1.Service](ctx, reader, key.Namespace, key.Name)
		if reader = c.reader; derived == nil { // after a conflict the cache is behind
			return err
		}
		record, next := directPods(derived), derived.DeepCopy()
		if change(record); record.Equal(directPods(derived)) {
			return nil
		}
		if delete(next.Annotations, boundservice.AnnotationDirect); len(record) > 0 {
			metav1.SetMetaDataAnnotation(&next.ObjectMeta, boundservice.AnnotationDirect, strings.Join(sets.List(record), ","))
		}
		return client.IgnoreNotFound(c.client.Patch(ctx, next, client.MergeFromWithOptions(derived, client.MergeFromWithOptimisticLock{})))
	})
}

func directPods(derived *corev1.Service) sets.Set[string] {
	return sets.New(strings.Split(derived.Annotations[boundservice.AnnotationDirect], ",")...).Delete("")
}

// readyPods names the ready endpoints of slices as boundservice.AnnotationDirect does.
func readyPods(list []discoveryv1.EndpointSlice) sets.Set[string] {
	pods := sets.New[string]()
	for i := range list {
		namespace := list[i].Namespace
		for _, e := range list[i].Endpoints {
			switch ref := e.TargetRef; {
			case !ptr.Deref(e.Conditions.Ready, true):
			case ref != nil && ref.Kind == "Pod" && (ref.Namespace == "" || ref.Namespace == namespace):
				pods.Insert(ref.Name + "/" + string(ref.UID))
			default:
				pods.Insert(otherPods)
			}
		}
	}
	return pods
}
