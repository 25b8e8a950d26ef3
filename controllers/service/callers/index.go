package callers

import (
	"cmp"
	"net/netip"
	"slices"
	"unique"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
)

// claim is what is kept of a pod: its addresses, at most one of each family, and who they stand for.
type claim struct {
	addresses [2]netip.Addr
	caller    unique.Handle[access.Caller]
}

// claimOf returns the zero claim for a pod that has no address.
func claimOf(pod *corev1.Pod) claim {
	// A finished pod keeps its addresses in its status, but the network has taken them back.
	if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
		return claim{}
	}
	var c claim
	for _, ip := range append([]corev1.PodIP{{IP: pod.Status.PodIP}}, pod.Status.PodIPs...) {
		address, err := netip.ParseAddr(ip.IP)
		if err != nil {
			continue
		}
		if address = callerfeed.Canonical(address); address.Is4() {
			c.addresses[0] = address
		} else {
			c.addresses[1] = address
		}
	}
	if c == (claim{}) {
		return c
	}
	// A node's address is shared by all its processes, and by whatever it masquerades.
	caller := access.Caller{Namespace: pod.Namespace, ServiceAccount: cmp.Or(pod.Spec.ServiceAccountName, "default")}
	if pod.Spec.HostNetwork || !caller.Valid() {
		caller = access.Caller{}
	}
	c.caller = unique.Make(caller)
	return c
}

// index knows which pods claim which address.
type index struct {
	pods map[types.NamespacedName]claim
	// claimants has one element for each pod with that address.
	claimants map[netip.Addr][]unique.Handle[access.Caller]
}

func newIndex() *index {
	return &index{pods: map[types.NamespacedName]claim{}, claimants: map[netip.Addr][]unique.Handle[access.Caller]{}}
}

// set replaces a pod's claim, and returns the new state of the addresses that this concerns.
func (x *index) set(pod *corev1.Pod, next claim) []callerfeed.Change {
	name := types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}
	old := x.pods[name]
	if old == next {
		return nil
	}
	if next == (claim{}) {
		delete(x.pods, name)
	} else {
		x.pods[name] = next
	}
	for _, address := range old.addresses {
		list := x.claimants[address]
		switch i := slices.Index(list, old.caller); {
		case i < 0:
		case len(list) == 1:
			delete(x.claimants, address)
		default:
			x.claimants[address] = slices.Delete(list, i, i+1)
		}
	}
	for _, address := range next.addresses {
		if address.IsValid() {
			x.claimants[address] = append(x.claimants[address], next.caller)
		}
	}
	var changes []callerfeed.Change
	for _, address := range slices.Concat(old.addresses[:], next.addresses[:]) {
		if address.IsValid() {
			changes = append(changes, x.state(address))
		}
	}
	return changes
}

// state applies invariant 1 to one address.
func (x *index) state(address netip.Addr) callerfeed.Change {
	list := x.claimants[address]
	if len(list) == 0 {
		return callerfeed.Change{Address: address, Removed: true}
	}
	if slices.ContainsFunc(list, func(other unique.Handle[access.Caller]) bool { return other != list[0] }) {
		return callerfeed.Change{Address: address}
	}
	return callerfeed.Change{Address: address, Caller: list[0].Value()}
}

func (x *index) all() map[netip.Addr]access.Caller {
	out := make(map[netip.Addr]access.Caller, len(x.claimants))
	for address := range x.claimants {
		out[address] = x.state(address).Caller
	}
	return out
}
