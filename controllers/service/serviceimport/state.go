package serviceimport

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// State says why a service has no ServiceImport that leads to the gateways; it is zero if it has one. view is nil for a
// user who may not ask the operator. What kube may not read, apart from the import, is left out.
func State(ctx context.Context, kube client.Reader, view *reconcile.View, name federation.ServiceName) (explain.Import, error) {
	var i mcs.ServiceImport
	switch err := kube.Get(ctx, client.ObjectKey{Namespace: name.Namespace, Name: name.Name}, &i); {
	case err == nil:
		return stateOf(&i), nil
	case !apierrors.IsNotFound(err):
		return explain.Import{}, fmt.Errorf("reading the ServiceImport: %w", err)
	}
	var exporters []string
	if view != nil {
		if state := keptOut(view, name); state.Reason != "" {
			return state, nil
		}
		for _, x := range federation.Callable(view.Exports[name], view.Self) {
			exporters = append(exporters, string(x.Cluster))
		}
	}
	var namespace corev1.Namespace
	err := kube.Get(ctx, client.ObjectKey{Name: name.Namespace}, &namespace)
	switch missing := apierrors.IsNotFound(err) || err == nil && !namespace.DeletionTimestamp.IsZero(); {
	case missing && (view == nil || len(exporters) > 0):
		return explain.Import{
			Reason: explain.ImportNoNamespace, Finding: fmt.Sprintf("This cluster has no namespace %s, so it does not import %s.", name.Namespace, name),
			Next: fmt.Sprintf("Run `kubectl create namespace %s` here.", name.Namespace),
		}, nil
	case len(exporters) > 0:
		return explain.Import{
			Reason: explain.ImportPending, Finding: fmt.Sprintf("%s is exported in %s, but the operator has not written its ServiceImport.", name, firstOf(exporters, ", ")),
			Next: "If that lasts, run `causewayctl check`, and read the operator's log.",
		}, nil
	}
	state := unexported(ctx, kube, name)
	if view == nil && state.Next != "" {
		state.Next += " If it is there, that cluster's AccessPolicies keep this one out."
	}
	return state, nil
}

// keptOut is the state of a service whose exports are unknown, ignored, or closed to this cluster.
func keptOut(view *reconcile.View, name federation.ServiceName) explain.Import {
	exports := view.Exports[name]
	switch ignored := view.Ignored(name); {
	case len(federation.Callable(exports, view.Self)) > 0:
	case len(exports) > 0:
		return explain.Import{
			Reason: explain.ImportDenied, Finding: fmt.Sprintf("The AccessPolicies of %s allow no caller of %s.", name, view.Self),
			Next: "If these callers need it, allow them where it is exported.",
		}
	case len(ignored) > 0:
		return explain.Import{Reason: explain.ImportIgnored, Finding: fmt.Sprintf("The export of %s is ignored: %s.", name, ignored[0].Why), Next: "Delete it, or allow it in spec.exporters."}
	case !view.StoreSynced:
		return explain.Import{Reason: explain.ImportPending, Finding: "The operator has not read the policy store, so it knows of no export.", Next: "Run `causewayctl check`."}
	}
	return explain.Import{}
}

// unexported is the state of a service that no cluster exports to this one. A kept address tells when one last did.
func unexported(ctx context.Context, kube client.Reader, name federation.ServiceName) explain.Import {
	var export mcs.ServiceExport
	if kube.Get(ctx, client.ObjectKey{Namespace: name.Namespace, Name: name.Name}, &export) == nil {
		for _, kind := range []mcs.ServiceExportConditionType{mcs.ServiceExportConditionValid, mcs.ServiceExportConditionReady} {
			if c := meta.FindStatusCondition(export.Status.Conditions, string(kind)); c != nil && c.Status == metav1.ConditionFalse {
				return explain.Import{Reason: explain.ImportNotExported, Finding: fmt.Sprintf("This cluster's ServiceExport %s has no effect (%s): %s.", name, c.Reason, c.Message)}
			}
		}
	}
	var derived corev1.Service
	if kube.Get(ctx, client.ObjectKey{Namespace: name.Namespace, Name: DerivedName(name)}, &derived) == nil && managed(&derived) && isKept(&derived) {
		return explain.Import{
			Reason: explain.ImportUnexported, Finding: fmt.Sprintf("The last export of %s to this cluster ended at %s.", name, keptSince(&derived).UTC().Format("15:04:05 MST")),
			Next: "Look for its ServiceExport and its Service in the cluster that runs it.",
		}
	}
	return explain.Import{
		Reason: explain.ImportNotExported, Finding: fmt.Sprintf("No cluster exports %s to this one.", name),
		Next: "Create a ServiceExport of that name beside the Service, in a cluster that runs it.",
	}
}

func stateOf(i *mcs.ServiceImport) explain.Import {
	switch ready := meta.FindStatusCondition(i.Status.Conditions, string(mcs.ServiceImportConditionReady)); {
	case !managed(i):
		return explain.Import{
			Reason: explain.ImportNotReady, Finding: fmt.Sprintf("The ServiceImport %s was not created by Causeway, which leaves it alone.", nameOf(i)),
			Next: fmt.Sprintf("Delete it, or label it %s=%s.", api.LabelManagedBy, api.ManagedBy),
		}
	case ready != nil && ready.Status == metav1.ConditionFalse:
		return explain.Import{Reason: explain.ImportNotReady, Finding: fmt.Sprintf("The import is not ready (%s): %s.", ready.Reason, ready.Message)}
	case i.Spec.Type == mcs.Headless:
		return explain.Import{Reason: explain.ImportHeadless, Finding: fmt.Sprintf("%s is headless: its clients choose the pod, so it has no route, and its calls are not judged.", nameOf(i))}
	}
	return explain.Import{}
}

// Recorded is the diagnosis that an import's conditions hold. Its Finding includes the next step, and At is when it was written.
func Recorded(i *mcs.ServiceImport) explain.Diagnosis {
	d := explain.Diagnosis{Cause: explain.CauseUndecided}
	switch state, c := stateOf(i), meta.FindStatusCondition(i.Status.Conditions, api.ConditionCallsHealthy); {
	case state.Reason != "":
		if ready := meta.FindStatusCondition(i.Status.Conditions, string(mcs.ServiceImportConditionReady)); ready != nil {
			d.At = ready.LastTransitionTime.UTC()
		}
		d.Finding = state.String()
	case c != nil:
		d.Cause, d.Finding, d.At = explain.Cause(c.Reason), c.Message, c.LastTransitionTime.UTC()
		if d.Cause != explain.CauseNone {
			break
		}
		// A condition has no field for a state. A healthy port's message never varies, so any other names one.
		d.Detail = explain.DetailRecorded
		for _, evidence := range []explain.Evidence{explain.EvidenceAsUsual, explain.EvidenceOnlyBytes} {
			if healthy := diagnosis.Render(&diagnosis.Analysis{Cause: d.Cause, Evidence: evidence, At: d.At}, diagnosis.Owner); healthy.Finding == c.Message {
				return healthy
			}
		}
	default:
		d.Finding = "No cause is recorded: none has been found yet."
	}
	return d
}
