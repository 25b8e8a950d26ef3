// Package serviceexport creates and deletes a ServiceExport, and waits for the operator's answer.
// It is behind `causewayctl export` and `unexport`.
//
// It leaves the export itself to controllers/service/export. Any goroutine may call it, and a call can be repeated.
package serviceexport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/httpport"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
)

const pollEvery = 200 * time.Millisecond

var errNotInstalled = errors.New("this cluster has no ServiceExports, so Causeway is not installed: check --context, or run `causewayctl init` or `causewayctl join`")

func object(service client.ObjectKey) *mcs.ServiceExport {
	return &mcs.ServiceExport{Namespace: service.Namespace, Name: service.Name}
}

// Export exports a Service and waits until the export is published or ctx ends. It returns the
// export's warnings, such as a conflict with another cluster's. Settings that are set replace its check of that kind.
func Export(ctx context.Context, kube client.Client, service client.ObjectKey, settings ...federation.HealthCheckSettings) (warnings []string, err error) {
	s, err := exportableService(ctx, kube, service)
	if err != nil {
		return nil, err
	}
	check, err := parseChecks(settings, s)
	if err != nil {
		return nil, err
	}
	export := object(service)
	switch err := kube.Create(ctx, export); {
	case meta.IsNoMatchError(err):
		return nil, errNotInstalled
	case client.IgnoreAlreadyExists(err) != nil:
		return nil, fmt.Errorf("creating the ServiceExport: %w", err)
	}
	if err := check.set(ctx, kube, export); err != nil {
		return nil, err
	}
	if err := awaitPublished(ctx, kube, export, check); err != nil {
		return nil, err
	}
	return append(warningsOf(export), hints(s, export)...), nil
}

// exportableService reads a Service, and returns an error if it cannot be exported.
func exportableService(ctx context.Context, kube client.Client, service client.ObjectKey) (*corev1.Service, error) {
	var s corev1.Service
	switch err := kube.Get(ctx, service, &s); {
	case apierrors.IsNotFound(err):
		return nil, fmt.Errorf("there is no Service %s: check the name, the namespace and --context", service)
	case err != nil:
		return nil, fmt.Errorf("reading Service %s: %w", service, err)
	case s.Spec.Type == corev1.ServiceTypeExternalName:
		return nil, fmt.Errorf("the Service %s is of type ExternalName, which has no endpoints to export", service)
	case boundservice.HoldsSelector(&s, s.Annotations[boundservice.AnnotationPodsOf]):
		return nil, fmt.Errorf("the Service %s only holds the pods of %[2]s, whose fence, residency and access rules an export under this name would not have: export %[2]s",
			service, s.Annotations[boundservice.AnnotationPodsOf])
	}
	return &s, nil
}

// awaitPublished rereads export until the operator has published it and accepted its health check.
func awaitPublished(ctx context.Context, kube client.Client, export *mcs.ServiceExport, check checks) error {
	service := client.ObjectKeyFromObject(export)
	state := "no operator has looked at it; see `causewayctl status`"
	published := false
	err := wait.PollUntilContextCancel(ctx, pollEvery, true, func(ctx context.Context) (bool, error) {
		if err := kube.Get(ctx, service, export); err != nil {
			return false, err
		}
		if export.DeletionTimestamp != nil {
			return false, errors.New("it is being deleted: run the command again when it is gone")
		}
		ready := meta.FindStatusCondition(export.Status.Conditions, string(mcs.ServiceExportConditionReady))
		if ready == nil {
			return false, nil
		}
		state = ready.Reason + ": " + ready.Message
		refused := ready.Status == metav1.ConditionFalse && !temporary(ready.Reason)
		if refused {
			return false, errors.New(state)
		}
		fence := meta.FindStatusCondition(export.Status.Conditions, api.ConditionFenceInForce)
		published = ready.Status == metav1.ConditionTrue || fence != nil && fence.Reason == api.ReasonAwaitingPolicy && fence.Message == ready.Message
		return published && check.accepted(export), nil
	})
	switch timedOut := ctx.Err() != nil; {
	case err == nil:
		return nil
	case timedOut && published:
		return fmt.Errorf("the ServiceExport %s is published, but no operator has accepted its health check: run `causewayctl check`", service)
	case timedOut:
		return fmt.Errorf("the ServiceExport %s exists, and is not published yet: %s", service, state)
	}
	return fmt.Errorf("the ServiceExport %s is not published: %w", service, err)
}

// hints point out the ports that look like HTTP and are carried as TCP, or like a database and have no check, unless that is by choice or cannot be changed.
func hints(service *corev1.Service, export *mcs.ServiceExport) (out []string) {
	if service.Spec.ClusterIP == corev1.ClusterIPNone || export.Annotations[api.AnnotationHTTP] == api.HTTPPassthrough {
		return nil
	}
	for _, p := range service.Spec.Ports {
		if finding, remedy := (httpport.Port{Name: p.Name, Number: p.Port, Protocol: p.Protocol, AppProtocol: p.AppProtocol}).Hint(); finding != "" {
			out = append(out, finding+". "+remedy)
		}
	}
	return append(out, suggestCheck(service, export)...)
}

func temporary(reason string) bool {
	return reason == string(mcs.ServiceExportReasonPending) || reason == string(mcs.ServiceExportReasonFailed)
}

// warningsOf relies on every condition but Conflict being True when all is well.
func warningsOf(export *mcs.ServiceExport) (warnings []string) {
	for _, c := range export.Status.Conditions {
		bad := metav1.ConditionFalse
		if c.Type == string(mcs.ServiceExportConditionConflict) {
			bad = metav1.ConditionTrue
		}
		if slices.Contains(strings.Split(c.Reason, ","), api.ReasonPodsIsolated) {
			c.Message += fmt.Sprintf(ownNamespaceOnly, export.Namespace, export.Name)
		}
		if c.Status == bad && c.Type != string(mcs.ServiceExportConditionReady) { // FenceInForce repeats it
			warnings = append(warnings, c.Reason+": "+c.Message)
		}
	}
	return warnings
}

// ownNamespaceOnly offers an AccessPolicy to start from, for a namespace and a service.
const ownNamespaceOnly = `. This one admits the service's own namespace in every member:

apiVersion: federation.causeway.dev/v1alpha1
kind: AccessPolicy
metadata: {name: %[2]q, namespace: %[1]q}
spec:
  services: [%[2]q]
  allow:
    - callers: [{namespace: %[1]q}]
`

// onlyWayToPods says whether an export's Service is bound to it, and has left its pods to another Service.
func onlyWayToPods(ctx context.Context, kube client.Client, export *mcs.ServiceExport) bool {
	var s, pods corev1.Service
	if kube.Get(ctx, client.ObjectKeyFromObject(export), &s) != nil || s.Annotations[api.AnnotationImport] != s.Name || boundservice.SelectsPods(&s) {
		return false
	}
	return export.Annotations[api.AnnotationEndpointsFrom] != "" ||
		kube.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: s.Name + boundservice.PodsSuffix}, &pods) == nil && boundservice.HoldsSelector(&pods, s.Name)
}

// Unexport deletes a Service's export and waits until the operator has withdrawn it or ctx ends.
// It reports whether there was one, and the rules that went with it.
func Unexport(ctx context.Context, kube client.Client, service client.ObjectKey) (existed bool, warnings []string, err error) {
	export := object(service)
	if kube.Get(ctx, service, export) == nil && onlyWayToPods(ctx, kube, export) { // the deletion reports any error
		return true, nil, fmt.Errorf("the Service %s reaches its own pods only through this export: run `causewayctl unbind %[1]s` first, or `causewayctl drain` to move its calls", service)
	}
	warnings = lostResidency(export)
	switch err := kube.Delete(ctx, export); {
	case meta.IsNoMatchError(err):
		return false, nil, errNotInstalled
	case apierrors.IsNotFound(err):
		return false, nil, nil
	case err != nil:
		return false, nil, fmt.Errorf("deleting the ServiceExport: %w", err)
	}
	err = wait.PollUntilContextCancel(ctx, pollEvery, true, func(ctx context.Context) (bool, error) {
		err := kube.Get(ctx, service, export)
		return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
	})
	if err != nil {
		return true, nil, fmt.Errorf("the ServiceExport %s is deleted, and the operator has not withdrawn it yet; see `causewayctl status`: %w", service, err)
	}
	return true, warnings, nil
}

// lostResidency warns of an export's residency rules, which bind the service in all clusters only while the export exists.
func lostResidency(export *mcs.ServiceExport) []string {
	var rules []string
	for _, key := range []string{api.AnnotationAllowedRegions, api.AnnotationDeniedRegions, api.AnnotationAllowedJurisdictions, api.AnnotationDeniedJurisdictions} {
		if places, stated := export.Annotations[key]; stated {
			rules = append(rules, fmt.Sprintf("%s=%.200s", key, places))
		}
	}
	if len(rules) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the residency %q is gone with the export: it no longer binds other clusters' exports, and `causewayctl export` does not bring it back. "+
		"A RoutingPolicy's residency outlasts exports", rules)}
}
