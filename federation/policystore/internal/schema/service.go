package schema

import (
	"net/netip"
	"regexp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// serviceValue is the part of an export that has its other ports, properties and pods. Every field is
// always written: encodeValue keeps the old value of one that is left out.
type serviceValue struct {
	// OtherPorts are not in "ports", which has only TCP ports.
	OtherPorts []portValue      `json:"otherPorts"`
	Properties *propertiesValue `json:"properties"`
	Pods       []podSetValue    `json:"pods"`
}

type propertiesValue struct {
	SessionAffinity       bool                   `json:"sessionAffinity,omitempty"`
	AffinitySeconds       int32                  `json:"affinitySeconds,omitempty"`
	InternalTrafficPolicy string                 `json:"internalTrafficPolicy,omitempty"`
	TrafficDistribution   string                 `json:"trafficDistribution,omitempty"`
	IPFamilies            []federation.IPFamily  `json:"ipFamilies,omitempty"`
	PublishNotReady       bool                   `json:"publishNotReady,omitempty"`
	Labels                map[string]string      `json:"labels,omitempty"`
	Annotations           map[string]string      `json:"annotations,omitempty"`
	Check                 federation.HealthCheck `json:"check,omitzero"`
	CheckPort             uint16                 `json:"checkPort,omitempty"`
	DrillPaths            []string               `json:"drillPaths,omitempty"`
	HasPrimaryCheck       bool                   `json:"hasPrimaryCheck,omitempty"`
	Storage               federation.Storage     `json:"storage,omitempty"`
	Standby               bool                   `json:"standby,omitempty"`
	BoundBypasses         []string               `json:"boundBypasses,omitempty"`
	UnboundBypass         bool                   `json:"unboundBypass,omitempty"`
}

type podSetValue struct {
	Ports []portValue `json:"ports"`
	Pods  []podValue  `json:"pods"`
}

type podValue struct {
	Hostname   string   `json:"hostname,omitempty"`
	Addresses  []string `json:"addresses"`
	Ready      bool     `json:"ready"`
	Undialable bool     `json:"undialable,omitempty"`
}

func serviceToValue(e federation.Export) serviceValue {
	v := serviceValue{OtherPorts: portsToValue(e.OtherPorts), Properties: (*propertiesValue)(e.Properties)}
	for _, set := range e.Pods {
		one := podSetValue{Ports: portsToValue(set.Ports)}
		for _, p := range set.Pods {
			pod := podValue{Hostname: p.Hostname, Ready: p.Ready, Undialable: p.Undialable}
			for _, address := range p.Addresses {
				pod.Addresses = append(pod.Addresses, address.String())
			}
			one.Pods = append(one.Pods, pod)
		}
		v.Pods = append(v.Pods, one)
	}
	return v
}

func portsToValue(ports []federation.ExportedPort) (out []portValue) {
	for _, p := range ports {
		out = append(out, portValue(p))
	}
	return out
}

// into fills in an export. What cannot be used is left out, and the rest of the export counts:
// a later release may know more protocols, or publish more pods.
func (v serviceValue) into(e *federation.Export) {
	e.Properties = (*federation.ServiceProperties)(v.Properties)
	if p := e.Properties; p != nil { // the names end up in conditions
		p.BoundBypasses = slices.DeleteFunc(p.BoundBypasses, func(name string) bool { return !dnsLabel.MatchString(name) })
		p.BoundBypasses = p.BoundBypasses[:min(len(p.BoundBypasses), federation.MaxBypasses)]
	}
	e.OtherPorts = readPorts(v.OtherPorts, federation.UDP, federation.SCTP)
	names := map[string]bool{}
	for _, stored := range v.Pods {
		set := federation.PodSet{Ports: readPorts(stored.Ports, federation.TCP, federation.UDP, federation.SCTP)}
		for _, p := range stored.Pods {
			if pod, ok := p.read(); ok && !names[pod.Name()] && len(names) < federation.MaxExportPods {
				names[pod.Name()] = true
				set.Pods = append(set.Pods, pod)
			}
		}
		if len(set.Pods) > 0 {
			e.Pods = append(e.Pods, set)
		}
	}
}

func readPorts(ports []portValue, protocols ...federation.Protocol) (out []federation.ExportedPort) {
	for _, p := range ports {
		if p.Port != 0 && slices.Contains(protocols, p.Protocol) {
			out = append(out, federation.ExportedPort(p))
		}
	}
	return out
}

var dnsLabel = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

func (v podValue) read() (pod federation.Pod, ok bool) {
	pod = federation.Pod{Hostname: v.Hostname, Ready: v.Ready, Undialable: v.Undialable}
	seen := map[federation.IPFamily]bool{}
	for _, text := range v.Addresses {
		address, err := netip.ParseAddr(text)
		if err != nil || address.Zone() != "" || address.Is4In6() || seen[federation.FamilyOf(address)] {
			return pod, false
		}
		seen[federation.FamilyOf(address)] = true
		pod.Addresses = append(pod.Addresses, address)
	}
	return pod, len(pod.Addresses) > 0 && dnsLabel.MatchString(pod.Name())
}
