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
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// annotationRetried is written only to change the CRD.
const annotationRetried = api.GroupName + "/deletion-retried"

// Resume makes the API server try again, if it has failed to delete the objects of a CRD, and returns its words about
// that failure. The error for a CRD that is gone is NotFound. The client's scheme must know CRDs.
func Resume(ctx context.Context, kube client.Client, name string) (failure string, err error) {
	var crd apiextensionsv1.CustomResourceDefinition
	if err := kube.Get(ctx, client.ObjectKey{Name: name}, &crd); err != nil {
		return "", fmt.Errorf("reading CRD %s: %w", name, err)
	}
	terminating := apihelpers.FindCRDCondition(&crd, apiextensionsv1.Terminating)
	if terminating == nil || terminating.Reason != "InstanceDeletionFailed" && terminating.Reason != "InstanceDeletionCheck" {
		return "", nil
	}
	changed := crd.DeepCopy()
	metav1.SetMetaDataAnnotation(&changed.ObjectMeta, annotationRetried, crd.ResourceVersion)
	if err := kube.Patch(ctx, changed, client.MergeFrom(&crd)); err != nil {
		return "", fmt.Errorf("resuming the deletion of CRD %s: %w", name, err)
	}
	return terminating.Message, nil
}
