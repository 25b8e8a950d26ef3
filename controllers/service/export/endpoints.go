package export

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/isolation"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// backends is what an export says of a Service's endpoints, beside their health.
type backends struct {
	pods        []federation.PodSet // of a headless Service
	unsupported findings
	checks      exportChecks
	bypasses    bypasses
	isolation   isolation.Finding
	// bindingUndone says that the Service selects pods again after `bind --always`.
	bindingUndone bool

	// source is the Service that has the pods. usable are its slices without the endpoints that gateways of these families cannot dial.
	source         *corev1.Service
	slices, usable []discoveryv1.EndpointSlice
	families       []federation.IPFamily
}

// backends reads what stands behind an exported service.
func (c *Controller) backends(ctx context.Context, name federation.ServiceName, service *corev1.Service, annotations map[string]string) (backends, error) {
	var out backends
	if reason, _ := invalid(name, service); reason != "" {
		return out, nil
	}
	source, slices, err := c.source(ctx, service, annotations, &out.unsupported)
	if err != nil {
		return out, err
	}
	families := c.engine.View().GatewayFamilies()
	usable, faults := dialable(slices, families)
	out.unsupported.add(api.ReasonUnreachableEndpoints, faults...)
	if headless(service) {
		var omitted int
		if out.pods, omitted = podSets(service, slices, families); omitted > 0 {
			out.unsupported.add(api.ReasonTooManyPods, fmt.Sprintf("%d pods have no name in imports: a cluster publishes at most %d for a headless Service; "+
				"split it, or give it a cluster IP", omitted, federation.MaxExportPods))
		}
	}
	out.unsupported.add(api.ReasonUnreachableEndpoints, portless(service, out.pods)...)
	out.bindingUndone = boundservice.HoldsSelector(source, service.Name) && boundservice.SelectsPods(service) && !metav1.HasAnnotation(service.ObjectMeta, boundservice.AnnotationMoving)
	out.checks = c.readChecks(name, service, annotations)
	out.source, out.slices, out.usable, out.families = source, slices, usable, families
	return out, nil
}

// setEndpoints tells the engine the endpoints of a service's ports.
func (c *Controller) setEndpoints(ctx context.Context, name federation.ServiceName, service *corev1.Service, behind *backends, one capacity, annotations map[string]string) error {
	awaited, err := c.awaited(ctx, behind.source, behind.slices)
	if err != nil {
		return err
	}
	c.udpEndpoints(name, behind.source, behind.usable, one, awaited)
	ports := collect(behind.source, behind.usable)
	exported, _ := splitPorts(service)
	hostNetwork := c.onHostNetwork(behind.slices)
	for _, port := range exported {
		p := ports[port.Port]
		p.Total += awaited
		p.Weight, p.Connections, p.ProxyProtocol = one.weight, one.connections, annotations[api.AnnotationProxyProtocol] == api.ProxyProtocolV2
		p.Pods, p.HostNetwork = podAddresses(behind.pods, port.Name, behind.families), hostNetwork
		p.ServiceAddress = behind.serviceAddress(port.Port)
		if h := behind.checks.health; port.Port == h.port {
			p.Check = h.check
		}
		if h := behind.checks.primary; port.Port == h.port {
			p.PrimaryCheck = h.check
		}
		ports[port.Port] = p
	}
	c.engine.SetEndpoints(name, ports)
	return nil
}

// serviceAddress is where kube-proxy leads to the pods of a port. It is empty for a Service without a selector and for a bound one,
// which may lead elsewhere.
func (b *backends) serviceAddress(port uint16) string {
	if b.source == nil || len(b.source.Spec.Selector) == 0 || metav1.HasAnnotation(b.source.ObjectMeta, api.AnnotationImport) ||
		!slices.ContainsFunc(b.source.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == int32(port) }) {
		return ""
	}
	ip, err := netip.ParseAddr(b.source.Spec.ClusterIP)
	if err != nil { // it is headless
		return ""
	}
	return netip.AddrPortFrom(ip, port).String()
}

// collect counts endpoints by TCP service port.
func collect(service *corev1.Service, list []discoveryv1.EndpointSlice) map[uint16]reconcile.PortEndpoints {
	return collectProtocol(service, list, corev1.ProtocolTCP)
}

// collectProtocol counts endpoints by service port of one protocol. A slice speaks of ports by the
// name that they have in the Service; its numbers are the containers'.
func collectProtocol(service *corev1.Service, list []discoveryv1.EndpointSlice, protocol corev1.Protocol) map[uint16]reconcile.PortEndpoints {
	byName := map[string]uint16{}
	out := map[uint16]reconcile.PortEndpoints{}
	for _, p := range service.Spec.Ports {
		if cmp.Or(p.Protocol, corev1.ProtocolTCP) == protocol {
			byName[p.Name] = uint16(p.Port)
			out[uint16(p.Port)] = reconcile.PortEndpoints{Ready: []string{}}
		}
	}
	list = once(service, list)
	seen := map[uint16]map[string]endpoint{} // by address: slices that move endpoints repeat them
	for i := range list {
		for _, p := range list[i].Ports {
			number, ok := servicePort(byName, p, protocol)
			if !ok {
				continue
			}
			if seen[number] == nil {
				seen[number] = map[string]endpoint{}
			}
			addAll(seen[number], list[i].Endpoints, *p.Port, service.Spec.PublishNotReadyAddresses)
		}
	}
	for number, addresses := range seen {
		out[number] = count(addresses)
	}
	return out
}

// once are the slices to count: those of a dual-stack Service have each endpoint twice, with an
// address of each family.
func once(service *corev1.Service, list []discoveryv1.EndpointSlice) []discoveryv1.EndpointSlice {
	if len(service.Spec.IPFamilies) < 2 {
		return list
	}
	var out []discoveryv1.EndpointSlice
	for _, slice := range list {
		if string(slice.AddressType) == string(service.Spec.IPFamilies[0]) {
			out = append(out, slice)
		}
	}
	if len(out) == 0 {
		return list
	}
	return out
}

// endpoint is one of a port's.
type endpoint struct {
	// wanted: it does not terminate. lingers: it does, and still serves.
	wanted, ready, lingers bool
	zone                   federation.Zone // empty if the slices do not say
	pod                    string          // the same
}

func count(addresses map[string]endpoint) reconcile.PortEndpoints {
	out := reconcile.PortEndpoints{Ready: []string{}}
	zones, byZone := map[federation.Zone]federation.ZoneCount{}, map[federation.Zone][]string{}
	names := map[string]string{}
	for address, e := range addresses {
		if !e.wanted {
			if e.lingers {
				out.Terminating = append(out.Terminating, address)
			}
			continue
		}
		out.Total++
		z := zones[e.zone]
		z.Zone = e.zone
		z.Total++
		if e.ready {
			z.Ready++
			out.Ready = append(out.Ready, address)
			if e.pod != "" {
				names[address], out.Names = e.pod, names
			}
			if e.zone != "" {
				byZone[e.zone] = append(byZone[e.zone], address)
			}
		}
		zones[e.zone] = z
	}
	delete(zones, "")
	slices.Sort(out.Ready)
	for _, ready := range byZone {
		slices.Sort(ready)
		out.ByZone = byZone
	}
	slices.Sort(out.Terminating)
	for _, name := range slices.Sorted(maps.Keys(zones)) {
		out.Zones = append(out.Zones, zones[name])
	}
	out.Zones = out.Zones[:min(len(out.Zones), federation.MaxZones)]
	return out
}

func servicePort(byName map[string]uint16, p discoveryv1.EndpointPort, protocol corev1.Protocol) (uint16, bool) {
	if p.Port == nil || ptr.Deref(p.Protocol, corev1.ProtocolTCP) != protocol {
		return 0, false
	}
	name := ""
	if p.Name != nil {
		name = *p.Name
	}
	number, ok := byName[name]
	return number, ok
}

// addAll adds a slice's endpoints. With publishNotReady those that terminate stay ready, as for kube-proxy.
func addAll(addresses map[string]endpoint, endpoints []discoveryv1.Endpoint, port int32, publishNotReady bool) {
	for _, e := range endpoints {
		if len(e.Addresses) == 0 {
			continue
		}
		// The API says: an endpoint's addresses are interchangeable, use the first.
		address := net.JoinHostPort(e.Addresses[0], strconv.Itoa(int(port)))
		one := addresses[address]
		if ready := ptr.Deref(e.Conditions.Ready, true); terminating(e.Conditions) && !publishNotReady {
			one.lingers = one.lingers || ptr.Deref(e.Conditions.Serving, ready)
		} else {
			one.wanted, one.ready = true, one.ready || ready
		}
		if e.Zone != nil && len(*e.Zone) <= maxZone {
			one.zone = federation.Zone(*e.Zone)
		}
		if ref := e.TargetRef; ref != nil && ref.Kind == "Pod" && len(validation.IsDNS1123Subdomain(ref.Name)) == 0 {
			one.pod = ref.Name
		}
		addresses[address] = one
	}
}

// maxZone is the length of a label's value, which the name of a zone is. A longer one
// is no zone of a node, and is counted in none.
const maxZone = 63

func terminating(c discoveryv1.EndpointConditions) bool {
	return c.Terminating != nil && *c.Terminating
}

// readChecks reads an export's annotations.
func (c *Controller) readChecks(name federation.ServiceName, service *corev1.Service, annotations map[string]string) exportChecks {
	stored, _ := c.checks.Load(name)
	last, _ := stored.(exportChecks)
	ports, _ := splitPorts(service)
	out := exportChecks{
		health:  readCheck(federation.HealthCheckSettings{}, annotations, ports, last.health),
		primary: readCheck(federation.HealthCheckSettings{Primary: true}, annotations, ports, last.primary),
	}
	if out.health.port == 0 && out.primary.port == 0 {
		c.checks.Delete(name)
	} else {
		c.checks.Store(name, out)
	}
	return out
}

// readCheck fills settings in from annotations. If they are refused the last valid check stays, so that a
// mistake does not send callers back to failing endpoints.
func readCheck(settings federation.HealthCheckSettings, annotations map[string]string, ports []federation.ExportedPort, last healthCheck) (h healthCheck) {
	for setting, value := range settings.All() {
		*value = annotations[api.GroupName+"/"+setting]
	}
	// An empty protocol, as from a Helm value that was left out, is a mistake and no wish for no check.
	if _, asked := annotations[api.GroupName+"/"+federation.HealthCheck{Primary: settings.Primary}.Name()]; !asked && !settings.IsSet() {
		return h
	}
	h.check, h.port, h.fault = settings.Parse(ports)
	if h.fault != nil && slices.ContainsFunc(ports, func(p federation.ExportedPort) bool { return p.Port == last.port }) {
		h.check, h.port = last.check, last.port
	}
	return h
}

// udpEndpoints tells the engine what stands behind a service's UDP ports. The PROXY protocol and
// the limit on connections are for TCP: a flow outlives its last datagram, so a count of flows says
// little about an endpoint's load.
func (c *Controller) udpEndpoints(name federation.ServiceName, service *corev1.Service, list []discoveryv1.EndpointSlice, one capacity, awaited int) {
	e, ok := c.engine.(udpEngine)
	if !ok {
		return
	}
	ports := collectProtocol(service, list, corev1.ProtocolUDP)
	for number, p := range ports {
		p.Total += awaited
		p.Weight, p.HostNetwork = one.weight, c.onHostNetwork(list)
		ports[number] = p
	}
	e.SetUDPEndpoints(name, ports)
}

// udpEngine is an Engine that serves UDP ports, as federation/engine's does.
type udpEngine interface {
	SetUDPEndpoints(federation.ServiceName, map[uint16]reconcile.PortEndpoints)
}

var _ udpEngine = (*engine.Engine)(nil)
