package upgrade

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// FindWith is Find for a test that brings its own saved copy of the policy store.
func FindWith(ctx context.Context, kube client.Client, name federation.ClusterName, saved policystore.SavedCopy, defaultDeny bool) (Changes, error) {
	c, err := readCluster(ctx, kube, Installed{namespace: "default"})
	if err != nil {
		return nil, err
	}
	c.name, c.saved, c.defaultDeny = name, saved, defaultDeny
	return c.changes(ctx)
}
