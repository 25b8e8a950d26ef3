package export

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"

	"github.com/causeway-mesh/causeway/federation"
)

// listedPod is one pod as a Service's slices list it.
type listedPod struct {
	federation.Pod
	ports       []federation.ExportedPort
	terminating bool
}

// podSets are the pods of a headless Service, ready or not, and how many more there are than may be published.
// families are the gateways'; nil is unknown.
func podSets(service *corev1.Service, list []discoveryv1.EndpointSlice, families []federation.IPFamily) (sets []federation.PodSet, omitted int) {
	pods := listedPods(service, list)
	// Of pods with one hostname, the most useful keeps it; the others are named by their addresses.
	slices.SortFunc(pods, func(a, b listedPod) int {
		return cmp.Or(falseFirst(a.terminating, b.terminating), falseFirst(!a.Ready, !b.Ready), a.Addresses[0].Compare(b.Addresses[0]))
	})
	byName := map[string]listedPod{}
	for _, p := range pods {
		if _, taken := byName[p.Name()]; taken {
			p.Hostname = ""
		}
		if _, taken := byName[p.Name()]; !taken {
			byName[p.Name()] = p
		}
	}
	// Shorter names first: a StatefulSet beyond the limit loses its highest ordinals.
	names := slices.SortedFunc(maps.Keys(byName), func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
	omitted = max(0, len(names)-federation.MaxExportPods)
	for _, name := range names[:len(names)-omitted] {
		p := byName[name]
		p.Undialable = !dialAddress(p.Pod, families).IsValid()
		i := slices.IndexFunc(sets, func(s federation.PodSet) bool { return slices.Equal(s.Ports, p.ports) })
		if i < 0 {
			i, sets = len(sets), append(sets, federation.PodSet{Ports: p.ports})
		}
		sets[i].Pods = append(sets[i].Pods, p.Pod)
	}
	return sets, omitted
}

func falseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// listedPods joins what the slices of both IP families say of each pod; its address of the
// Service's primary family comes first.
func listedPods(service *corev1.Service, list []discoveryv1.EndpointSlice) []listedPod {
	secondary := func(s discoveryv1.EndpointSlice) bool {
		return len(service.Spec.IPFamilies) > 0 && string(s.AddressType) != string(service.Spec.IPFamilies[0])
	}
	list = slices.SortedFunc(slices.Values(list), func(a, b discoveryv1.EndpointSlice) int {
		return cmp.Or(falseFirst(secondary(a), secondary(b)), cmp.Compare(a.Name, b.Name))
	})
	pods := map[string]listedPod{}
	for _, slice := range list {
		ports := slicePorts(slice)
		for _, e := range slice.Endpoints {
			address := addressOf(e)
			if !address.IsValid() {
				continue
			}
			id := address.String()
			if ref := e.TargetRef; ref != nil && ref.Name != "" {
				id = ref.Name + "/" + string(ref.UID)
			}
			p, seen := pods[id]
			if !seen {
				p = listedPod{terminating: terminating(e.Conditions)}
				p.Hostname, p.Ready = ptr.Deref(e.Hostname, ""), ptr.Deref(e.Conditions.Ready, true)
			}
			if !slices.ContainsFunc(p.Addresses, func(a netip.Addr) bool { return a.Is4() == address.Is4() }) {
				p.Addresses = append(p.Addresses, address)
			}
			p.ports = append(p.ports, ports...) // a selectorless Service may have a slice for each port
			slices.SortStableFunc(p.ports, func(a, b federation.ExportedPort) int { return cmp.Compare(a.Name, b.Name) })
			p.ports = slices.CompactFunc(p.ports, func(a, b federation.ExportedPort) bool { return a.Name == b.Name })
			pods[id] = p
		}
	}
	return slices.Collect(maps.Values(pods))
}

// slicePorts are the ports that a slice's endpoints listen on.
func slicePorts(slice discoveryv1.EndpointSlice) (out []federation.ExportedPort) {
	for _, p := range slice.Ports {
		if number := ptr.Deref(p.Port, 0); number > 0 && number <= math.MaxUint16 {
			out = append(out, federation.ExportedPort{
				Name: ptr.Deref(p.Name, ""), Port: uint16(number), AppProtocol: ptr.Deref(p.AppProtocol, ""),
				Protocol: federation.Protocol(ptr.Deref(p.Protocol, corev1.ProtocolTCP)),
			})
		}
	}
	return out
}

// podAddresses are where gateways dial the pods for one port of the Service, by the pod's name.
// families are the gateways'; nil is unknown.
func podAddresses(sets []federation.PodSet, portName string, families []federation.IPFamily) map[string]string {
	var out map[string]string
	for _, set := range sets {
		port := slices.IndexFunc(set.Ports, func(p federation.ExportedPort) bool { return p.Name == portName && p.Protocol == federation.TCP })
		for _, pod := range set.Pods {
			if port < 0 || pod.Undialable {
				continue
			}
			if out == nil {
				out = map[string]string{}
			}
			out[pod.Name()] = netip.AddrPortFrom(dialAddress(pod, families), set.Ports[port].Port).String()
		}
	}
	return out
}

// dialAddress is the pod's first address of a family that gateways have; the zero value is none.
func dialAddress(pod federation.Pod, families []federation.IPFamily) netip.Addr {
	for _, address := range pod.Addresses {
		if families == nil || slices.Contains(families, federation.FamilyOf(address)) {
			return address
		}
	}
	return netip.Addr{}
}

// portless names a pod of each set that has none of the Service's ports.
func portless(service *corev1.Service, sets []federation.PodSet) (faults []string) {
	for _, set := range sets {
		if len(service.Spec.Ports) == 0 {
			faults = append(faults, fmt.Sprintf("the Service lists no port, so gateways cannot reach %d pods, such as %s, and these have no DNS name in clusters "+
				"without podNetwork: Flat; add the TCP ports that they listen on to the Service", len(set.Pods), set.Pods[0].Name()))
		} else if len(set.Ports) == 0 {
			faults = append(faults, fmt.Sprintf("%d pods, such as %s, declare no container port that a targetPort names, so gateways cannot reach them: declare it, or use a number",
				len(set.Pods), set.Pods[0].Name()))
		}
	}
	return faults
}
