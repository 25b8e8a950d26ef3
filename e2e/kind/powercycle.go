package kind

import (
	"context"
	"maps"
	"net/netip"
	"slices"
)

// PowerCycle stops the nodes of all clusters, and starts them again.
func PowerCycle(ctx context.Context, clusters ...string) error {
	off, err := PowerOff(ctx, clusters...)
	if err != nil {
		return err
	}
	return off.PowerOn(ctx)
}

// Stopped are nodes that are off, by the address that each had.
type Stopped map[netip.Addr]string

// PowerOff stops the nodes of clusters at once.
func PowerOff(ctx context.Context, clusters ...string) (Stopped, error) {
	nodes := Stopped{}
	for _, cluster := range clusters {
		text, err := nodeAddress(ctx, cluster)
		if err != nil {
			return nil, err
		}
		address, err := netip.ParseAddr(text)
		if err != nil {
			return nil, err
		}
		nodes[address] = Node(cluster)
	}
	_, err := run(ctx, nil, "docker", slices.AppendSeq([]string{"kill"}, maps.Values(nodes))...)
	return nodes, err
}

// PowerOn starts the nodes in the order that gives each its address again.
func (s Stopped) PowerOn(ctx context.Context) error {
	for _, address := range slices.SortedFunc(maps.Keys(s), netip.Addr.Compare) {
		if _, err := run(ctx, nil, "docker", "start", s[address]); err != nil {
			return err
		}
	}
	return nil
}
