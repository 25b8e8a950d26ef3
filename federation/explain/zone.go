package explain

import "github.com/causeway-mesh/causeway/federation/decide/plan"

// PlanZone is what a drain takes out of one zone of a cluster.
type PlanZone struct {
	Cluster  string   `json:"cluster"`
	Zone     string   `json:"zone"`
	Gateways []string `json:"gateways,omitempty"`
	// Pods counts the ready endpoints of all exports.
	Pods uint32 `json:"pods"`
	// Obstacle says why the drain is refused without force.
	Obstacle string `json:"obstacle,omitempty"`
}

func planZones(zones []plan.DrainedZone) (out []PlanZone) {
	for _, z := range zones {
		out = append(out, PlanZone{Cluster: string(z.Cluster), Zone: string(z.Zone), Gateways: z.Gateways, Pods: z.Pods, Obstacle: z.Obstacle})
	}
	return out
}
