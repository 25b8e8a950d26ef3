package mesh

import (
	"context"
	"fmt"
	"io/fs"
	"regexp"
	"slices"

	"github.com/causeway-mesh/causeway/config"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// ApplyShop applies the sample shop.yaml without its appProtocol: the demo and most tests are about TCP connections.
func (m *Mesh) ApplyShop(ctx context.Context, c *testbed.Cluster) error {
	data, err := fs.ReadFile(config.Files, "samples/shop.yaml")
	if err != nil {
		return err
	}
	return c.Apply(ctx, regexp.MustCompile(`(?m)^ +appProtocol:.*\n`).ReplaceAllString(string(data), ""))
}

// StartShop starts two ready pods of shop/checkout in each of the named clusters.
func (m *Mesh) StartShop(ctx context.Context, clusters ...string) error {
	for _, name := range clusters {
		c := m.World.Clusters[name]
		for n := 1; n <= 2; n++ {
			pod, err := c.StartPod(ctx, testbed.PodSpec{
				Namespace: "shop", Name: fmt.Sprintf("checkout-%d", n), Labels: map[string]string{"app": "checkout"},
				Addr: c.Site.PodAddr(n), Ports: map[string]uint16{"http": 8080},
			})
			if err != nil {
				return err
			}
			m.Shop[name] = append(m.Shop[name], pod)
			if err := pod.AwaitReady(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// Processes are Causeway's own, by name.
func (m *Mesh) Processes() []*testbed.Process {
	var out []*testbed.Process
	for _, pods := range []map[string][]*testbed.Pod{m.Operators, m.Gateways} {
		for _, list := range pods {
			for _, p := range list {
				out = append(out, p.Process)
			}
		}
	}
	out = append(out, m.StoreMembers...)
	slices.SortFunc(out, func(a, b *testbed.Process) int {
		switch {
		case a.Name < b.Name:
			return -1
		case a.Name > b.Name:
			return 1
		}
		return 0
	})
	return out
}
