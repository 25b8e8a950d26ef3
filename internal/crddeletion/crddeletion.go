// Package crddeletion resumes the deletion of a CRD that the API server has dropped.
//
// The server fails to list the objects of a kind that nobody has read yet. It can lose its retry to a stale cache, and
// then waits five minutes, or until the CRD changes.
package crddeletion

import (
	"context"
	"fmt"

	"k8s.io/apiextensions-apiserver/pkg/apihelpers"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset/typed/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// annotationRetried is written only to change the CRD.
const annotationRetried = api.GroupName + "/deletion-retried"

// Resume makes the API server try again, if it has failed to delete the objects of a CRD, and returns its words about
// that failure. The error for a CRD that is gone is NotFound.
func Resume(ctx context.Context, crds apiextensionsclient.CustomResourceDefinitionInterface, name string) (failure string, err error) {
	crd, err := crds.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return "", fmt.Errorf("reading CRD %s: %w", name, err)
	}
	terminating := apihelpers.FindCRDCondition(crd, apiextensionsv1.Terminating)
	if terminating == nil || terminating.Reason != "InstanceDeletionFailed" && terminating.Reason != "InstanceDeletionCheck" {
		return "", nil
	}
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, annotationRetried, crd.ResourceVersion)
	if _, err := crds.Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		return "", fmt.Errorf("resuming the deletion of CRD %s: %w", name, err)
	}
	return terminating.Message, nil
}
