package upgrade

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// cluster is what the entries of Find look at.
type cluster struct {
	kube      client.Reader
	installed Installed
	// name is empty without a MeshFederation.
	name federation.ClusterName
	// defaultDeny says that an export without an AccessPolicy is closed.
	defaultDeny bool
	federations []api.MeshFederation
	exports     []mcs.ServiceExport
	// saved is the cluster's saved copy of the policy store. It is empty if the operator has saved none.
	saved policystore.SavedCopy
}

func readCluster(ctx context.Context, kube client.Client, from Installed) (*cluster, error) {
	c := &cluster{kube: kube, installed: from}
	var federations api.MeshFederationList
	if err := kube.List(ctx, &federations); err != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("listing MeshFederations: %w", err)
	}
	if c.federations = federations.Items; len(c.federations) > 0 {
		spec := &c.federations[0].Spec
		c.name, c.defaultDeny = federation.ClusterName(spec.Cluster.Name), spec.Access != nil && spec.Access.Default == api.AccessDeny
	}
	var exports mcs.ServiceExportList
	if err := kube.List(ctx, &exports); err != nil && !meta.IsNoMatchError(err) {
		return nil, fmt.Errorf("listing ServiceExports: %w", err)
	}
	c.exports = exports.Items
	data, _, err := memory.New(kube, from.namespace).Recall(ctx)
	if err == nil && data != nil {
		c.saved, err = policystore.ReadSavedCopy(data)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the saved copy of the policy store, which an operator may be writing: %w; try again", err)
	}
	return c, nil
}
