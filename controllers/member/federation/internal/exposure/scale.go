package exposure

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

const (
	// labelScaled marks a Service that the operator has made for a gateway beyond the chart's replicas.
	labelScaled = "federation.causeway.dev/scaled"
	// ScaledRetention is how long such a Service outlives its pod, which may be restarting or be wanted again soon.
	// A new load balancer takes minutes.
	ScaledRetention = 10 * time.Minute
)

// scale exposes the gateways that `kubectl scale` or an autoscaler has added, as the chart exposes the others.
func (g *Gateways) scale(ctx context.Context, f *api.MeshFederation) error {
	pods, err := g.gatewayPods(ctx)
	if err != nil {
		return err
	}
	instances := slices.DeleteFunc(slices.Sorted(maps.Keys(pods)), func(name string) bool {
		_, ok := ordinal(name)
		return !ok || ptr.Deref(pods[name].Conditions.Terminating, false) // a release with fewer replicas has just deleted its Service
	})
	if len(f.Spec.Gateway.Addresses) > 0 {
		instances = nil // no other address would be advertised
	}
	if err := errors.Join(g.scaleServices(ctx, instances), g.scaleShared(ctx, instances)); err != nil {
		g.events.Eventf(f, nil, corev1.EventTypeWarning, api.ReasonWriteRefused, "Scale", "other clusters cannot reach a gateway: %.800v", err)
		return err
	}
	return nil
}

// ordinal is a gateway's number in its StatefulSet. ok is false beyond the gateways that a cluster may advertise.
func ordinal(instance string) (n int32, ok bool) {
	number, err := strconv.ParseUint(strings.TrimPrefix(instance, GatewaySet+"-"), 10, 8)
	return int32(number), err == nil && number < federation.MaxGatewaysPerCluster //nolint:gosec // 8 bits
}

func (g *Gateways) scaleServices(ctx context.Context, instances []string) error {
	var list corev1.ServiceList
	if err := g.client.List(ctx, &list, client.InNamespace(g.namespace), client.HasLabels{api.LabelGatewayInstance}); err != nil {
		return err
	}
	slices.SortFunc(list.Items, func(a, b corev1.Service) int { return cmp.Compare(a.Name, b.Name) })
	of := func(instance string) func(corev1.Service) bool {
		return func(s corev1.Service) bool { return s.Labels[api.LabelGatewayInstance] == instance }
	}
	var errs []error
	own, absent := slices.DeleteFunc(slices.Clone(list.Items), func(s corev1.Service) bool { return s.Labels[labelScaled] != "" }), map[string]time.Time{}
	for i := range list.Items {
		scaled := &list.Items[i]
		if scaled.Labels[labelScaled] == "" {
			continue
		}
		instance := scaled.Labels[api.LabelGatewayInstance]
		if !slices.Contains(instances, instance) {
			absent[instance] = cmp.Or(g.absent[instance], g.now())
		}
		successor := slices.IndexFunc(own, of(instance))
		replaced := successor >= 0 && (own[successor].Spec.Type != corev1.ServiceTypeLoadBalancer || len(ingressHosts(&own[successor])) > 0)
		if since, gone := absent[instance]; replaced || len(own) == 0 || gone && g.now().Sub(since) >= ScaledRetention {
			errs = append(errs, client.IgnoreNotFound(g.client.Delete(ctx, scaled)))
		} else {
			errs = append(errs, g.writeScaled(ctx, scaled, own, instance))
		}
	}
	g.absent = absent
	for _, instance := range instances {
		if len(own) > 0 && !slices.ContainsFunc(list.Items, of(instance)) {
			errs = append(errs, g.writeScaled(ctx, nil, own, instance))
		}
	}
	return errors.Join(errs...)
}

// writeScaled makes a gateway's Service like the models, which are not empty. have is the one that exists, if any. Its name
// is none that the chart would use, so that a later release with more replicas finds nothing in its way.
func (g *Gateways) writeScaled(ctx context.Context, have *corev1.Service, models []corev1.Service, instance string) error {
	model, port := &models[0], gatewayPort(&models[0])
	if port == nil {
		return nil
	}
	want := &corev1.Service{Namespace: g.namespace, Name: instance + "-scaled"}
	if have != nil {
		want = have.DeepCopy()
	} else {
		want.Labels = map[string]string{api.LabelGatewayInstance: instance, labelScaled: "true"}
		want.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Service", Name: model.Name, UID: model.UID}}
		want.Spec.Selector, want.Spec.Ports = map[string]string{appsv1.StatefulSetPodNameLabel: instance}, []corev1.ServicePort{{Name: port.Name, Protocol: port.Protocol}}
		want.Spec.IPFamilyPolicy, want.Spec.IPFamilies = model.Spec.IPFamilyPolicy, model.Spec.IPFamilies
	}
	if err := g.dropAnnotations(ctx, want, models); err != nil {
		return fmt.Errorf("reading Service %s: %w", want.Name, err)
	}
	for key, value := range commonAnnotations(models) {
		metav1.SetMetaDataAnnotation(&want.ObjectMeta, key, value)
	}
	copyUsersLabels(&want.ObjectMeta, model)
	spec := &want.Spec
	spec.Type, spec.ExternalTrafficPolicy, spec.PublishNotReadyAddresses = model.Spec.Type, model.Spec.ExternalTrafficPolicy, model.Spec.PublishNotReadyAddresses
	spec.LoadBalancerClass, spec.LoadBalancerSourceRanges = model.Spec.LoadBalancerClass, model.Spec.LoadBalancerSourceRanges
	spec.Ports[0].Port, spec.Ports[0].TargetPort = port.Port, port.TargetPort
	var err error
	if have == nil {
		err = client.IgnoreAlreadyExists(g.client.Create(ctx, want))
	} else if !equality.Semantic.DeepEqual(have, want) {
		err = g.client.Patch(ctx, want, client.MergeFrom(have))
	}
	if err != nil {
		return fmt.Errorf("writing Service %s: %w", want.Name, err)
	}
	return nil
}

// commonAnnotations are those that all Services have alike. Others, such as a static address, belong to one replica;
// and those of deployment tools would make the tool take the copy for its own.
func commonAnnotations(services []corev1.Service) map[string]string {
	common := maps.Clone(services[0].Annotations)
	maps.DeleteFunc(common, func(key, value string) bool {
		domain, _, _ := strings.Cut(key, "/")
		return slices.ContainsFunc(services, func(s corev1.Service) bool { return s.Annotations[key] != value }) ||
			slices.ContainsFunc([]string{"helm.sh", "kubectl.kubernetes.io", "argoproj.io", "fluxcd.io"}, func(tool string) bool { return strings.HasSuffix(domain, tool) })
	})
	return common
}

// scaleShared gives each gateway a port at a shared load balancer. Ports stay: one without a pod costs nothing.
func (g *Gateways) scaleShared(ctx context.Context, instances []string) error {
	services, err := g.sharedBalancers(ctx)
	if err != nil || len(services) != 1 || len(services[0].Spec.Ports) == 0 {
		return err
	}
	have, want := &services[0], services[0].DeepCopy()
	model := have.Spec.Ports[0]
	first, ok := ordinal(model.Name)
	for _, instance := range instances {
		if n, _ := ordinal(instance); ok && !slices.ContainsFunc(have.Spec.Ports, func(p corev1.ServicePort) bool { return p.Name == instance }) {
			want.Spec.Ports = append(want.Spec.Ports, corev1.ServicePort{Name: instance, Protocol: model.Protocol, Port: model.Port - first + n, TargetPort: model.TargetPort})
		}
	}
	if len(want.Spec.Ports) == len(have.Spec.Ports) {
		return nil
	}
	if err := g.client.Patch(ctx, want, client.MergeFromWithOptions(have, client.MergeFromWithOptimisticLock{})); err != nil && !apierrors.IsConflict(err) {
		return fmt.Errorf("adding a port to Service %s: %w", have.Name, err)
	}
	return nil
}

// dropAnnotations deletes from scaled the annotations that the operator has copied, and that no model has any more.
// One on which the models only disagree stays, because an upgrade changes them one by one.
func (g *Gateways) dropAnnotations(ctx context.Context, scaled *corev1.Service, models []corev1.Service) error {
	extra := slices.DeleteFunc(slices.Collect(maps.Keys(scaled.Annotations)), func(key string) bool {
		return slices.ContainsFunc(models, func(s corev1.Service) bool { return metav1.HasAnnotation(s.ObjectMeta, key) })
	})
	if len(extra) == 0 {
		return nil
	}
	var live corev1.Service // the cache has no managed fields
	if err := g.reader.Get(ctx, client.ObjectKeyFromObject(scaled), &live); err != nil {
		return client.IgnoreNotFound(err)
	}
	for _, manager := range live.ManagedFields {
		var owned struct {
			Metadata struct {
				Labels      map[string]struct{} `json:"f:labels"`
				Annotations map[string]struct{} `json:"f:annotations"`
			} `json:"f:metadata"`
		}
		if fields, err := json.Marshal(manager.FieldsV1); err != nil || json.Unmarshal(fields, &owned) != nil {
			continue
		}
		_, operator := owned.Metadata.Labels["f:"+labelScaled]
		for _, key := range extra {
			if _, copied := owned.Metadata.Annotations["f:"+key]; operator && copied {
				delete(scaled.Annotations, key)
			}
		}
	}
	return nil
}
