package serviceimport

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/service/serviceports"
	"github.com/causeway-mesh/causeway/federation"
)

// merged is one service as its exports together describe it.
type merged struct {
	clusters []string                  // sorted
	ports    []federation.ExportedPort // of all protocols
	headless bool
	// fenced: the service has an active cluster.
	fenced     bool
	properties federation.ServiceProperties
	families   []federation.IPFamily // of all exports, the oldest one's first
}

// merge unites all exports, which come sorted by order.
func merge(exports []federation.Export) merged {
	m := merged{ports: serviceports.Merge(exports), headless: federation.HeadlessService(exports), properties: federation.PropertiesOf(exports)}
	for _, x := range exports {
		m.clusters = append(m.clusters, string(x.Cluster))
		if x.Properties != nil {
			m.families = append(m.families, slices.DeleteFunc(slices.Clone(x.Properties.IPFamilies), func(f federation.IPFamily) bool {
				return slices.Contains(m.families, f) || f != federation.IPv4 && f != federation.IPv6
			})...)
		}
	}
	slices.Sort(m.clusters)
	m.clusters = slices.Compact(m.clusters)
	return m
}

// egress are the ports of one protocol that need an egress port, with their application protocols.
func (m merged) egress(protocol federation.Protocol) map[uint16]string {
	out := map[uint16]string{}
	if m.headless {
		return out
	}
	for _, p := range m.ports {
		if p.Protocol == protocol {
			out[p.Port] = p.AppProtocol
		}
	}
	return out
}

func (m merged) importPorts() []mcs.ServicePort {
	out := []mcs.ServicePort{}
	for _, p := range m.ports {
		out = append(out, mcs.ServicePort{Name: p.Name, Protocol: corev1.Protocol(p.Protocol), AppProtocol: pointer(p.AppProtocol), Port: int32(p.Port)})
	}
	return out
}

// describe writes into an import's spec what does not depend on this cluster.
func (m merged) describe(spec *mcs.ServiceImportSpec) {
	p := m.properties
	spec.Type, spec.Ports = mcs.ClusterSetIP, m.importPorts()
	if m.headless {
		spec.Type, spec.IPs = mcs.Headless, nil
	}
	spec.SessionAffinity, spec.SessionAffinityConfig = corev1.ServiceAffinityNone, nil
	if p.SessionAffinity {
		spec.SessionAffinity = corev1.ServiceAffinityClientIP
	}
	if p.SessionAffinity && p.AffinitySeconds > 0 {
		spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: &p.AffinitySeconds}}
	}
	spec.InternalTrafficPolicy = (*corev1.ServiceInternalTrafficPolicy)(pointer(p.InternalTrafficPolicy))
	spec.TrafficDistribution = pointer(p.TrafficDistribution)
}

func pointer(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
