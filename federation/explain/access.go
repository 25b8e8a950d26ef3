package explain

import (
	"github.com/causeway-mesh/causeway/federation/decide/plan"
)

// InheritedAccess is an exporter without an enforced AccessPolicy for a service, and the clusters whose policies it enforces.
type InheritedAccess struct {
	Cluster string   `json:"cluster"`
	RulesOf []string `json:"rulesOf"`
	// Kept names those of them that have outlived their objects.
	Kept []string `json:"kept,omitempty"`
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
