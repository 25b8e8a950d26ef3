package federation

import (
	"context"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/engine"
)

// laggingCache still lists a MeshFederation that the API server has deleted.
type laggingCache struct {
	client.Client
	deleted *api.MeshFederation
}

func (c laggingCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	err := c.Client.List(ctx, list, options...)
	if federations, ok := list.(*api.MeshFederationList); ok {
		federations.Items = append(federations.Items, *c.deleted)
	}
	return err
}

func TestAClusterThatHasLeftDoesNotRejoinWhileItsCacheLags(t *testing.T) {
	r := newRig(t)
	r.create("mesh", nil)
	r.reconcile("mesh")
	r.delete("mesh")
	leaving := r.get("mesh")
	r.reconcile("mesh")
	if r.get("mesh") != nil || r.fake.settings != nil {
		t.Fatal("the cluster has not left")
	}

	r.client = laggingCache{kube, leaving}
	r.fake.unregister = engine.ErrNoStore // an engine answers this until it has registered
	r.reconcile("mesh")
	if r.fake.settings != nil {
		t.Errorf("the cluster joins again as %s", r.fake.settings.Cluster)
	}
}
