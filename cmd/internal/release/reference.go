package release

import (
	"context"
	"fmt"
	"reflect"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// RecordedReference is where the commands record the reference. The charts of earlier releases accept any key under
// global, so a downgrade can keep the values.
const RecordedReference = "global.causewayReference"

// RecordReference puts a founder's status.reference into its release, so that its values found no second federation.
// It returns what to tell the user; "" is nothing.
func (c *Client) RecordReference(ctx context.Context, f *api.MeshFederation) (string, error) {
	if f == nil || f.Status.Reference == nil || meta.FindStatusCondition(f.Status.Conditions, api.ConditionSafeToRebuild) == nil ||
		len(f.Spec.Members) > 0 || reflect.DeepEqual(f.Spec.Reference, f.Status.Reference) {
		return "", nil
	}
	current, err := c.Current(ctx)
	if err != nil || current.Values.Get("federation.reference.authors") != nil || !current.effective.Bool("meshFederation.create") {
		return "", err
	}
	source := fmt.Sprintf("the output of `kubectl get meshfederation %s --output 'jsonpath={.status.reference}'`", f.Name)
	if current.OwnedByFlux() {
		return fmt.Sprintf("warning: with the values of %s, a rebuilt cluster would found a second federation: commit %s as federation.reference", current.owner, source), nil
	}
	reference, err := runtime.DefaultUnstructuredConverter.ToUnstructured(f.Status.Reference)
	if err != nil {
		return "", err
	}
	changes := Values{}
	changes.Set(RecordedReference, reference)
	// It needs no dry run: the API server has accepted the reference as a status, and the chart before.
	if err := c.apply(ctx, current.chart, current.Values.With(changes)); err != nil {
		return "", fmt.Errorf("recording the federation's reference: %w", err)
	}
	return "recorded the federation's reference in the release; if you keep its values in Git, commit " + source + " as federation.reference", nil
}
