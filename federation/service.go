package federation

import (
	"iter"
	"maps"
	"net/netip"
	"slices"
)

// IPFamily is IPv4 or IPv6, as Kubernetes writes it.
type IPFamily string

// The IP families.
const (
	IPv4 IPFamily = "IPv4"
	IPv6 IPFamily = "IPv6"
)

// FamilyOf is the family of an address.
func FamilyOf(address netip.Addr) IPFamily {
	if address.Unmap().Is4() {
		return IPv4
	}
	return IPv6
}

// ServiceProperties are the fields of an exported Service, other than its type and ports, that
// describe the imported service as a whole (KEP-1645's global properties).
type ServiceProperties struct {
	// SessionAffinity is sessionAffinity: ClientIP. AffinitySeconds is its timeout; 0 is not stated.
	SessionAffinity bool
	AffinitySeconds int32
	// InternalTrafficPolicy and TrafficDistribution are the Service's; empty is not stated.
	InternalTrafficPolicy string
	TrafficDistribution   string
	IPFamilies            []IPFamily
	// PublishNotReady is publishNotReadyAddresses.
	PublishNotReady bool
	// Labels and Annotations are the ServiceExport's exportedLabels and exportedAnnotations.
	Labels, Annotations map[string]string

	// The rest describes the exporting cluster alone.

	// Check is the export's health check, which goes to CheckPort. DrillPaths are the paths that drills may request.
	Check      HealthCheck `json:",omitzero"`
	CheckPort  uint16      `json:",omitempty"`
	DrillPaths []string    `json:",omitempty"`
	// HasPrimaryCheck says that a promotion opens the cluster only when one of its pods is the primary.
	HasPrimaryCheck bool `json:",omitempty"`

	// Storage says whether its pods keep data. Standby says that it serves only under a policy that places the service.
	Storage Storage `json:",omitempty"`
	Standby bool    `json:",omitempty"`

	// The bypasses are stated only while the service has an active cluster, or a drill of its local callers.

	// BoundBypasses name the cluster's Services that are bound to the import and have endpoints of their own, so
	// that their callers pass no gateway. They are sorted, and at most MaxBypasses.
	BoundBypasses []string `json:",omitempty"`
	// UnboundBypass says that the exported Service is not bound to the import, and has endpoints of its own.
	UnboundBypass bool `json:",omitempty"`
}

// MaxBypasses bounds ServiceProperties.BoundBypasses.
const MaxBypasses = 8

// Equal says whether two differ in nothing; nil equals only nil.
func (p *ServiceProperties) Equal(o *ServiceProperties) bool {
	if p == nil || o == nil {
		return p == o
	}
	return p.SessionAffinity == o.SessionAffinity && p.AffinitySeconds == o.AffinitySeconds &&
		p.InternalTrafficPolicy == o.InternalTrafficPolicy && p.TrafficDistribution == o.TrafficDistribution &&
		p.PublishNotReady == o.PublishNotReady && slices.Equal(p.IPFamilies, o.IPFamilies) &&
		maps.Equal(p.Labels, o.Labels) && maps.Equal(p.Annotations, o.Annotations) &&
		slices.Equal(p.BoundBypasses, o.BoundBypasses) && p.UnboundBypass == o.UnboundBypass &&
		p.Storage == o.Storage && p.Standby == o.Standby && p.HasPrimaryCheck == o.HasPrimaryCheck &&
		p.Check == o.Check && p.CheckPort == o.CheckPort && slices.Equal(p.DrillPaths, o.DrillPaths)
}

// PropertiesOf are those of the oldest export that states any. exports are sorted by Order.
func PropertiesOf(exports []Export) ServiceProperties {
	for i := range exports {
		if p := exports[i].Properties; p != nil {
			return *p
		}
	}
	return ServiceProperties{}
}

// HeadlessService says whether a service is headless: its oldest export decides. exports are
// sorted by Order.
func HeadlessService(exports []Export) bool { return len(exports) > 0 && exports[0].Headless }

// HasAffinity says whether gateways keep each client of a service on one pod.
func HasAffinity(exports []Export) bool {
	return !HeadlessService(exports) && PropertiesOf(exports).SessionAffinity
}

// AllPorts are the export's ports of every protocol, TCP first.
func (e Export) AllPorts() []ExportedPort { return slices.Concat(e.Ports, e.OtherPorts) }

// CarriedPorts are the export's ports that gateways carry: the TCP ports, then the UDP ports.
func (e *Export) CarriedPorts() iter.Seq[ExportedPort] {
	return func(yield func(ExportedPort) bool) {
		for _, p := range e.Ports {
			if p.Protocol == TCP && !yield(p) {
				return
			}
		}
		for _, p := range e.OtherPorts {
			if p.Protocol == UDP && !yield(p) {
				return
			}
		}
	}
}

// Of is the port as one of a service. 53/TCP and 53/UDP are different ones.
func (p ExportedPort) Of(service ServiceName) ServicePort {
	port := ServicePort{Service: service, Port: p.Port}
	if p.Protocol != TCP {
		port.Protocol = p.Protocol
	}
	return port
}
