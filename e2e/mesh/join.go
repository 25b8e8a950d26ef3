package mesh

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"slices"

	"sigs.k8s.io/yaml"

	"github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/config"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// join applies the cluster's MeshFederation: its region's sample, with what is different here.
func (m *Mesh) join(ctx context.Context, c *testbed.Cluster) error {
	sample, err := fs.ReadFile(config.Files, "samples/meshfederation-"+c.Config.Region+".yaml")
	if err != nil {
		return err
	}
	spec, err := m.differences(c, sample)
	if err != nil {
		return err
	}
	if len(spec) == 0 {
		return c.Apply(ctx, string(sample))
	}
	patch, err := json.Marshal(map[string]any{"spec": spec})
	if err != nil {
		return err
	}
	manifest, err := c.Kubectl(ctx, bytes.NewReader(sample), "patch", "--local", "-f", "-", "--type=merge", "-p", string(patch), "-o", "yaml")
	if err != nil {
		return err
	}
	return c.Apply(ctx, manifest)
}

// differences are the fields in which a cluster's spec is not the sample's: where the store is,
// and, in a world of several clusters per region, who and where they are.
func (m *Mesh) differences(c *testbed.Cluster, sample []byte) (map[string]any, error) {
	spec := map[string]any{}
	if endpoints := m.storeEndpoints(); endpoints != nil {
		spec["policyStore"] = map[string]any{"endpoints": endpoints}
	}
	var has v1alpha1.MeshFederation
	if err := yaml.UnmarshalStrict(sample, &has); err != nil {
		return nil, fmt.Errorf("reading the sample of %s: %w", c.Config.Region, err)
	}
	absent := func(l v1alpha1.ClusterLocation) bool { return m.World.Clusters[string(l.Cluster)] == nil }
	if len(m.World.Clusters) == len(has.Spec.Authority.Locations) && !slices.ContainsFunc(has.Spec.Authority.Locations, absent) {
		return spec, nil
	}
	spec["cluster"] = map[string]any{"name": c.Name, "zone": c.Config.Zone}
	spec["authority"] = map[string]any{"locations": m.locations(has.Spec.Authority.Locations)}
	return spec, nil
}

// locations are all clusters' by those of one in each region.
func (m *Mesh) locations(known []v1alpha1.ClusterLocation) (out []v1alpha1.ClusterLocation) {
	for name, c := range m.World.Clusters {
		i := slices.IndexFunc(known, func(l v1alpha1.ClusterLocation) bool { return string(l.Region) == c.Config.Region })
		if i >= 0 {
			place := known[i]
			place.Cluster = v1alpha1.ClusterName(name)
			out = append(out, place)
		}
	}
	return out
}
