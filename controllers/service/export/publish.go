package export

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/service/serviceports"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	valid    = string(mcs.ServiceExportConditionValid)
	ready    = string(mcs.ServiceExportConditionReady)
	conflict = string(mcs.ServiceExportConditionConflict)
	pending  = string(mcs.ServiceExportReasonPending)
	failed   = string(mcs.ServiceExportReasonFailed)
)

// publish checks an export, publishes it if it is new, and writes the outcome into
// its status (in memory).
func (c *Controller) publish(ctx context.Context, name federation.ServiceName, export *mcs.ServiceExport, service *corev1.Service, behind backends, stays federation.Residency) ctrl.Result {
	list, generation := &export.Status.Conditions, export.Generation
	if reason, message := invalid(name, service); reason != "" {
		condition.False(list, valid, reason, message, generation)
		return c.retract(ctx, name, export, failed, "see the condition Valid")
	}
	ports, others := splitPorts(service)
	if export.Annotations[api.AnnotationHTTP] == api.HTTPPassthrough {
		ports = unread(ports)
	}
	view := c.engine.View()
	carried := len(ports) + tellProtocols(view.ForService(name), export, others, headless(service))
	stated := properties(export, service, &behind.unsupported)
	stated.BoundBypasses, stated.UnboundBypass = behind.bypasses.bound, behind.bypasses.unbound
	stated.Check, stated.CheckPort = behind.checks.health.check, behind.checks.health.port
	stated.HasPrimaryCheck = behind.checks.primary.port != 0 || behind.checks.primary.fault != nil  // one that cannot be read never passes
	stated.DrillPaths, _ = federation.ParseDrillPaths(export.Annotations[api.AnnotationDrillPaths]) // CapacityValid has its fault
	tellSupport(export, behind.unsupported)
	condition.True(list, valid, string(mcs.ServiceExportReasonValid), "the Service can be exported", generation)

	if !view.Configured || view.Self == "" {
		condition.False(list, ready, pending, "waits for a MeshFederation of this cluster to be in force", generation)
		return ctrl.Result{}
	}
	if c.withheld(ctx, view, name) {
		return c.retract(ctx, name, export, api.ReasonVotersUnknown, view.NoNewFence)
	}
	switch policy, err := c.awaitedFence(ctx, view, name, export); {
	case err != nil:
		condition.False(list, ready, pending, "waits until the operator has read the RoutingPolicies, which may ask for a fence: "+err.Error(), generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	case policy != nil:
		why := fmt.Sprintf("the RoutingPolicy %s names %s as the active cluster, and this cluster would serve too until that fence is in force: "+
			"export the service in %[2]s and apply the policy in an author, where its condition Accepted says what is missing; or remove spec.active", policy.Name, policy.Spec.Active.Cluster)
		condition.False(list, api.ConditionFenceInForce, api.ReasonAwaitingFence, why, generation)
		return c.retract(ctx, name, export, pending, why) // health checks and `causewayctl export` wait on this reason
	}
	want := federation.Export{
		Cluster: view.Self, Service: name, Ports: ports, OtherPorts: others, Properties: stated, Pods: behind.pods,
		EarlyData: export.Annotations[api.AnnotationEarlyData] == api.EarlyDataAllow,
		Headless:  headless(service),
		Created:   export.CreationTimestamp.Time,
		Labels:    labels(export),
		Residency: stays,
		Fence:     view.Fences[name],
	}
	var result ctrl.Result
	found, unread := c.findStorage(ctx, view, &want, export, service, behind.slices)
	if unread != nil {
		if result.RequeueAfter = finalizer.Retry; own(view, name) == nil {
			condition.False(list, ready, pending, "waits until the operator knows whether the pods keep data, because another cluster exports the service too: "+unread.Error(), generation)
			return result
		}
	}
	standby := placeStandby(view, &want, export, found)
	if standby != "" {
		condition.False(list, api.ConditionFenceInForce, api.ReasonAwaitingPolicy, standby, generation)
	} else {
		meta.RemoveStatusCondition(list, api.ConditionFenceInForce)
	}
	if refusal, refused := federation.RefuseExport(view.ExportRules, view.Self, name.Namespace); refused {
		return c.forbidden(ctx, view, export, want, behind.isolation, refusal)
	}
	have := own(view, name)
	var known bool
	if want.Audience, known = audience(view, name, have, behind.isolation); !known {
		condition.False(list, ready, pending, "waits until the operator has read the AccessPolicies and the federation's members", generation)
		return ctrl.Result{}
	}
	noRoom := c.ports.grant(view, &want, c.now())
	if noRoom != "" {
		if result.RequeueAfter = askAgainAfter; have == nil {
			condition.False(list, ready, api.ReasonTooManyPorts, "not exported: "+noRoom, generation)
			return result
		}
		want.Ports, want.OtherPorts = have.Ports, have.OtherPorts
	}
	if err := c.shareRestrictions(ctx, view, name, export, &behind.isolation); err != nil {
		condition.False(list, ready, failed, unpublished(view, err), generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	}
	if have == nil || !same(*have, want) {
		switch got, err := c.engine.SetExport(ctx, want); {
		case errors.Is(err, engine.ErrPaced) && have != nil: // the published version serves meanwhile
			result.RequeueAfter = finalizer.Retry
		case err != nil:
			condition.False(list, ready, failed, unpublished(view, err), generation)
			return ctrl.Result{RequeueAfter: finalizer.Retry}
		default:
			have = &got
		}
	}
	want.Order = have.Order
	if slices.Contains(stays.AllowedRegions, federation.NoRegion) {
		condition.False(list, ready, api.ReasonInvalidAnnotation, "published, but no cluster may call the service: an annotation on its residency cannot be read; see the condition CapacityValid", generation)
	} else if standby != "" {
		condition.False(list, ready, pending, standby, generation)
	} else if noRoom != "" {
		condition.False(list, ready, api.ReasonTooManyPorts, "published with its earlier ports: "+noRoom, generation)
	} else if untold := untold(view, name); len(untold) > 0 {
		condition.False(list, ready, api.ReasonTooManyPorts, "published, but this cluster exports more service ports than it can report health for. Other clusters "+
			"send clients here whether endpoints are ready or not, for port "+strings.Join(untold, ", ")+": export fewer ports", generation)
	} else if carried == 0 && (!want.Headless || !view.FlatPodNetwork) {
		condition.False(list, ready, api.ReasonUnsupportedProtocol, "published, but the Service lists no port that gateways carry: add a TCP port, or see the condition ProtocolsSupported", generation)
	} else {
		condition.True(list, ready, string(mcs.ServiceExportReasonExported), "published to the federation"+affinityNotice(want), generation)
	}
	tellAccess(view, export, want, &behind)
	conflicts(list, view, want, generation)
	return result
}

// tellProtocols writes the condition ProtocolsSupported, and counts the carried ones of the ports that are not TCP.
func tellProtocols(view *reconcile.View, export *mcs.ServiceExport, others []federation.ExportedPort, headless bool) (carried int) {
	list, generation := &export.Status.Conditions, export.Generation
	count, message := serviceports.NotCarried(view, others, headless)
	switch {
	case count > 0:
		condition.False(list, api.ConditionProtocolsSupported, api.ReasonUnsupportedProtocol, "listed in imports but "+message, generation)
	case len(others) > 0:
		condition.True(list, api.ConditionProtocolsSupported, api.ReasonTCPAndUDP, "every port is carried", generation)
	default:
		condition.True(list, api.ConditionProtocolsSupported, api.ReasonTCPOnly, "every port is carried", generation)
	}
	return len(others) - count
}

// untold are the ports of a service whose health other clusters are not told.
func untold(view *reconcile.View, name federation.ServiceName) (ports []string) {
	for _, p := range view.Untold {
		if p.Service == name {
			ports = append(ports, p.PortText())
		}
	}
	return ports
}

// retract withdraws an export that has become invalid, or is withheld.
func (c *Controller) retract(ctx context.Context, name federation.ServiceName, export *mcs.ServiceExport, reason, why string) ctrl.Result {
	list, generation := &export.Status.Conditions, export.Generation
	condition.False(list, ready, reason, "not exported: "+why, generation)
	view := c.engine.View()
	// What is not exported conflicts with nothing. But beside a standby, wasPublished lets the original serve again when its Service is back.
	if view.StoreSynced && !slices.ContainsFunc(view.Exports[name], func(e federation.Export) bool { return e.IsStandby() }) {
		meta.RemoveStatusCondition(list, conflict)
	}
	meta.RemoveStatusCondition(list, api.ConditionServiceSupported)
	meta.RemoveStatusCondition(list, api.ConditionAccessEnforced)
	c.ports.hold(view, name, c.now())
	if err := c.unpublish(ctx, view, name, export); err != nil {
		condition.False(list, ready, failed, "not withdrawn yet: "+unpublished(view, err), generation)
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	}
	return ctrl.Result{}
}

// unpublish removes this cluster's export from the store, if it is there. The service's restrictions stay. export may be nil.
func (c *Controller) unpublish(ctx context.Context, view *reconcile.View, name federation.ServiceName, export *mcs.ServiceExport) error {
	if !view.StoreSynced {
		return nil
	}
	if err := c.shareRestrictions(ctx, view, name, export, nil); err != nil || !stored(view, name) {
		return err
	}
	return c.engine.RemoveExport(ctx, name)
}

// unpublished is for people: it says what stands and what to look at, and is the
// same text at each try.
func unpublished(view *reconcile.View, err error) string {
	text := "the federation does not know of it yet; it is tried again every 2 s"
	switch {
	case view.NameConflict != "":
		return text + ": " + view.NameConflict
	case !view.Store.Connected && view.Store.Message != "":
		return text + ": the policy store does not answer: " + view.Store.Message
	}
	return text + ": " + err.Error()
}

// invalid gives mcs-api's reason why a Service cannot be exported, or "".
func invalid(name federation.ServiceName, service *corev1.Service) (reason, message string) {
	switch {
	case service == nil || !service.DeletionTimestamp.IsZero():
		return string(mcs.ServiceExportReasonNoService),
			fmt.Sprintf("there is no Service %q in namespace %q: create it, or delete this ServiceExport", name.Name, name.Namespace)
	case service.Spec.Type == corev1.ServiceTypeExternalName:
		return string(mcs.ServiceExportReasonInvalidServiceType),
			"a Service of type ExternalName has no endpoints to export: use ClusterIP"
	}
	return "", ""
}

// splitPorts returns a Service's TCP ports and the others; both by number.
func splitPorts(service *corev1.Service) (tcp, others []federation.ExportedPort) {
	var all []federation.ExportedPort
	for _, p := range service.Spec.Ports {
		all = append(all, federation.ExportedPort{
			Name: p.Name, Port: uint16(p.Port), Protocol: cmp.Or(federation.Protocol(p.Protocol), federation.TCP), AppProtocol: ptr.Deref(p.AppProtocol, ""),
		})
	}
	slices.SortFunc(all, func(a, b federation.ExportedPort) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
	})
	for _, p := range all {
		if p.Protocol == federation.TCP {
			tcp = append(tcp, p)
		} else {
			others = append(others, p)
		}
	}
	return tcp, others
}

// unread takes the promise of an application protocol away, so that nobody acts on it.
func unread(ports []federation.ExportedPort) []federation.ExportedPort {
	for i := range ports {
		ports[i].AppProtocol = ""
	}
	return ports
}

func same(have, want federation.Export) bool {
	return have.Fence == want.Fence && have.EarlyData == want.EarlyData && have.Headless == want.Headless && slices.Equal(have.Ports, want.Ports) && maps.Equal(have.Labels, want.Labels) &&
		reflect.DeepEqual(have.Residency, want.Residency) && !hasLabelsOnly(&have) && slices.Equal(have.OtherPorts, want.OtherPorts) &&
		have.Properties.Equal(want.Properties) && slices.EqualFunc(have.Pods, want.Pods, federation.PodSet.Equal) && have.Audience.Equal(want.Audience)
}

// labels are those by which policies can choose an export: the first by name, if there are
// too many.
func labels(export *mcs.ServiceExport) map[string]string {
	var out map[string]string
	for _, key := range slices.Sorted(maps.Keys(export.Labels)) {
		if len(out) == federation.MaxExportLabels {
			break
		}
		if out == nil {
			out = map[string]string{}
		}
		out[key] = export.Labels[key]
	}
	return out
}
