package diagnosis

import (
	"net/netip"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Pods are the ready endpoints of one port in this cluster.
type Pods struct {
	// Ready are their "ip:port", sorted, and Names has the names of the pods that are known.
	Ready []string
	Names map[string]string
}

// port is the one on which all of them listen; 0 if there is no such port.
func (p Pods) port() (port uint16) {
	for i, address := range p.Ready {
		at, _ := netip.ParseAddrPort(address)
		if i > 0 && at.Port() != port {
			return 0
		}
		port = at.Port()
	}
	return port
}

// outliers are the pods of one cluster that serve a port worse than the others. Only those of this cluster have names.
type outliers struct {
	table.Outliers
	names []string
	ready uint32
}

// mergeOutliers joins the gateways' reports. A pod is avoided if any gateway avoids it: the others follow as their calls show the same.
func mergeOutliers(gateways []*table.GatewayReport) map[federation.ServicePort]map[string]table.Outlier {
	all := map[federation.ServicePort]map[string]table.Outlier{}
	for _, g := range gateways {
		for _, o := range g.Outliers {
			if all[o.Port] == nil {
				all[o.Port] = map[string]table.Outlier{}
			}
			was := all[o.Port][o.Address]
			o.Symptom, o.Avoided = max(o.Symptom, was.Symptom), o.Avoided || was.Avoided
			all[o.Port][o.Address] = o
		}
	}
	return all
}
