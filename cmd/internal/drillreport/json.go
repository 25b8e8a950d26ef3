package drillreport

import (
	"encoding/json"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// JSON is a report for programs: the drill's name, spec and status.
func JSON(d *api.FailoverDrill) (string, error) {
	out, err := json.MarshalIndent(struct {
		Name   string                  `json:"name"`
		Spec   api.FailoverDrillSpec   `json:"spec"`
		Status api.FailoverDrillStatus `json:"status"`
	}{d.Name, d.Spec, d.Status}, "", "  ")
	return string(out) + "\n", err
}
