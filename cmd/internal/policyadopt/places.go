package policyadopt

import (
	"context"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// CreateCopy creates the copy of a policy that is in force. If that denies a place without a member, which the API server
// takes for a typo, the copy gets the annotation that the refusal asks for.
func CreateCopy(ctx context.Context, kube client.Writer, policy *api.RoutingPolicy) error {
	err := kube.Create(ctx, policy)
	if err == nil || !strings.Contains(err.Error(), api.AnnotationSkipValidation) {
		return err
	}
	metav1.SetMetaDataAnnotation(&policy.ObjectMeta, api.AnnotationSkipValidation, "true")
	return kube.Create(ctx, policy)
}
