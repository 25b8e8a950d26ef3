package explain

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
)

// InheritedAccess is an exporter without an enforced AccessPolicy for a service, and the clusters whose policies it enforces.
type InheritedAccess struct {
	Cluster string   `json:"cluster"`
	RulesOf []string `json:"rulesOf"`
}

// InheritedBy lists the exporters that enforce the policies of others.
func InheritedBy(exports []federation.Export) (out []InheritedAccess) {
	for i := range exports {
		if a := exports[i].Audience; a != nil && len(a.RulesOf) > 0 {
			out = append(out, InheritedAccess{string(exports[i].Cluster), texts(a.RulesOf)})
		}
	}
	return out
}

// PlanDenial is a cluster that access rules keep from some or all exporters of a port.
type PlanDenial struct {
	Cluster   string   `json:"cluster"`
	Exporters []string `json:"exporters"`
	// NoImport says that these are all exporters, so that the cluster does not import the port.
	NoImport bool `json:"noImport,omitempty"`
}

func planDenials(denials []plan.Denial) (out []PlanDenial) {
	for _, d := range denials {
		out = append(out, PlanDenial{Cluster: string(d.Cluster), Exporters: texts(d.Exporters), NoImport: d.NoImport})
	}
	return out
}
