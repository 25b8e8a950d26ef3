package federation

import "time"

// DrillScope is a cluster's statement of how much it has to measure in a run. Without it, a cluster that has nothing to
// report could not be told from one that fails to report.
type DrillScope struct {
	Drill string `json:"drill"`
	Run   string `json:"run"`
	// Ports counts the ports that the cluster imports from the drill's target, also those beyond MaxDrillPorts.
	Ports int `json:"ports"`
}

// DrillObjective names an objective as its field in a FailoverDrill does.
type DrillObjective string

// The objectives.
const (
	ObjectiveRecoveryTime DrillObjective = "recoveryTime"
	ObjectiveMaxErrorRate DrillObjective = "maxErrorRate"
	ObjectiveLatency      DrillObjective = "latency"
)

// DrillTotal sums up all readings of a run, also those that the run has no space for. Each time is that of the slowest
// reading, and 0 if any reading lacks it.
type DrillTotal struct {
	DrillResult
	Latency  time.Duration `json:"latency,omitempty"`
	Failback time.Duration `json:"failback,omitempty"`
	// Missed are the objectives that some reading of a failed run has missed.
	Missed []DrillObjective `json:"missed,omitempty"`
	// Partial says that the readings are valid, but that some are missing. The total then has no times.
	Partial bool `json:"partial,omitempty"`
}
