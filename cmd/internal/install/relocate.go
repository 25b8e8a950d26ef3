package install

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/release"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/federation"
)

// checkLocation refuses a change of the cluster's location that the other members would not follow. They go by
// its admission or the charter, which also say where it may be moved to.
func checkLocation(ctx context.Context, c *Cluster, before, after release.Values) error {
	location := func(v release.Values) federation.Location {
		return federation.Location{Region: federation.Region(v.Text("cluster.region")), Jurisdiction: federation.Jurisdiction(v.Text("cluster.jurisdiction"))}
	}
	was, want, name := location(before), location(after), federation.ClusterName(after.Text("cluster.name"))
	if was == want {
		return nil
	}
	status, err := tokenstore.New(c.kube, c.kube, namespace).Status(ctx)
	if client.IgnoreNotFound(err) != nil {
		return err
	}
	signed, known := status.Holders[name]
	if !known && after.Text("join.tokenSecretName") == "" && (len(status.Admissions) == 0 || status.Charter.Sequence > 0) {
		return nil // only settings place it
	}
	if known && (want.Region == was.Region || want.Region == signed.Region) && (want.Jurisdiction == was.Jurisdiction || want.Jurisdiction == signed.Jurisdiction) {
		return nil
	}
	return fmt.Errorf("the other members would go on placing this cluster where its authors have: first run "+
		"`causewayctl cluster locate %s --region %s --jurisdiction=%s` with an author's --context", name, want.Region, want.Jurisdiction)
}
