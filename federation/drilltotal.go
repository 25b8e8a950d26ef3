package federation

import "time"

// DrillScope is a cluster's statement of how much it has to measure in a run. Without it, a cluster that has nothing to
// report could not be told from one that fails to report.
type DrillScope struct {
	Drill string `json:"drill"`
	Run   string `json:"run"`
	// Ports counts the ports that the cluster imports from the drill's target, also those beyond MaxDrillPorts.
	Ports int `json:"ports"`
	// Summary is set if the cluster has measured more than BasicDrillPorts ports. It then reports only its worst readings.
	Summary *DrillSummary `json:"summary,omitempty"`
}

// DrillSummary sums up all readings of one cluster, also those that it does not report.
type DrillSummary struct {
	// Measured counts the ports. Failing are those that have missed an objective so far, or whose standby has failed.
	// Unfinished are those whose reading does not yet cover a fault from its start to its end.
	Measured   int `json:"measured"`
	Failing    int `json:"failing,omitempty"`
	Unfinished int `json:"unfinished,omitempty"`
	// Checking says that some port still waits for the first results of its checks.
	Checking    bool   `json:"checking,omitempty"`
	Connections uint32 `json:"connections"`
	Failed      uint32 `json:"failed"`
	// Each time is that of the slowest port, and 0 if any port lacks it.
	Recovery time.Duration `json:"recovery,omitempty"`
	Latency  time.Duration `json:"latency,omitempty"`
	Failback time.Duration `json:"failback,omitempty"`
	// NotRecovered says that the traffic of some port has not recovered.
	NotRecovered bool             `json:"notRecovered,omitempty"`
	Missed       []DrillObjective `json:"missed,omitempty"`
}

// DrillRate is the most probes that a gateway begins each second in one run. It may send as many checks.
const DrillRate = 500

// ProbeInterval is the time between a gateway's probes of one port, if it measures that many. No recovery time is more exact.
func ProbeInterval(ports int) time.Duration {
	n := time.Duration(ports)
	return max(min(n*50*time.Millisecond, 100*time.Millisecond), n*time.Second/DrillRate)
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
