package upgrade

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// ChangedExports lets a test bring its own saved copy of the policy store.
func ChangedExports(ctx context.Context, kube client.Reader, name federation.ClusterName, saved policystore.SavedCopy) (Changes, error) {
	return changedExports(ctx, &cluster{kube: kube, name: name, saved: saved})
}
