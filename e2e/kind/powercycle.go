package kind

import (
	"context"
	"maps"
	"net/netip"
	"slices"
)

// PowerCycle stops the nodes of all clusters, and then starts them in the order that gives each its address again.
func PowerCycle(ctx context.Context, clusters ...string) error {
	nodes := map[netip.Addr]string{}
	for _, cluster := range clusters {
		text, err := nodeAddress(ctx, cluster)
		if err != nil {
			return err
		}
		address, err := netip.ParseAddr(text)
		if err != nil {
			return err
		}
		nodes[address] = Node(cluster)
	}
	if _, err := run(ctx, nil, "docker", slices.AppendSeq([]string{"kill"}, maps.Values(nodes))...); err != nil {
		return err
	}
	for _, address := range slices.SortedFunc(maps.Keys(nodes), netip.Addr.Compare) {
		if _, err := run(ctx, nil, "docker", "start", nodes[address]); err != nil {
			return err
		}
	}
	return nil
}
