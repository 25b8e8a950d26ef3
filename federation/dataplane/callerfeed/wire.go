package callerfeed

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/callerfeed/callerpb"
)

const (
	// Lease is how long after the API server's last confirmation a gateway still uses an address.
	// It bounds the window in which a reused address can be mistaken for its previous owner.
	Lease = 15 * time.Second
	// MaxAddresses bounds the addresses of a cluster: Kubernetes' limit of 150,000 pods, dual stack.
	MaxAddresses = 300_000

	// maxPerUpdate keeps one message below 1 MiB.
	maxPerUpdate = 2000
)

// Change is the new state of one address.
type Change struct {
	Address netip.Addr
	// Caller is zero if the address identifies nobody: it is a node's, or different callers have it.
	Caller access.Caller
	// Removed says that no pod has the address any more.
	Removed bool
}

// Canonical is the form in which addresses are compared: IPv4 is not mapped, and there is no zone.
func Canonical(address netip.Addr) netip.Addr { return address.Unmap().WithZone("") }

func changesToPB(changes []Change) *pb.Update {
	out := &pb.Update{}
	for _, c := range changes {
		if c.Removed {
			out.Removed = append(out.Removed, c.Address.AsSlice())
			continue
		}
		out.Pods = append(out.Pods, &pb.Pod{Address: c.Address.AsSlice(), Namespace: c.Caller.Namespace, ServiceAccount: c.Caller.ServiceAccount})
	}
	return out
}

func changesFromPB(in *pb.Update) ([]Change, error) {
	out := make([]Change, 0, len(in.GetPods())+len(in.GetRemoved()))
	for _, raw := range in.GetRemoved() {
		address, err := addressFromPB(raw)
		if err != nil {
			return nil, err
		}
		out = append(out, Change{Address: address, Removed: true})
	}
	for _, pod := range in.GetPods() {
		address, err := addressFromPB(pod.GetAddress())
		if err != nil {
			return nil, err
		}
		caller := access.Caller{Namespace: pod.GetNamespace(), ServiceAccount: pod.GetServiceAccount()}
		if caller != (access.Caller{}) && !caller.Valid() {
			return nil, fmt.Errorf("pod at %s: want a valid namespace and service account, or neither", address)
		}
		out = append(out, Change{Address: address, Caller: caller})
	}
	return out, nil
}

func addressFromPB(raw []byte) (netip.Addr, error) {
	address, ok := netip.AddrFromSlice(raw)
	if !ok {
		return netip.Addr{}, fmt.Errorf("address of %d bytes: want 4 or 16", len(raw))
	}
	return Canonical(address), nil
}
