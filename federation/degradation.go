package federation

import (
	"fmt"
	"time"
)

// DegradedPolicy says when the calls of one service count as bad enough to compare clusters.
// The zero value is DegradedMove without objectives.
type DegradedPolicy struct {
	// Off keeps traffic where the route sends it, however it is served there. Calls are still judged and reported.
	Off bool `json:",omitempty"`
	// FailuresOnly is DegradedMoveOnFailure: other symptoms are only reported.
	FailuresOnly bool `json:",omitempty"`
	// Objectives tighten the thresholds, and never loosen them.
	Objectives Objectives `json:",omitzero"`
	// Dwell and Ramp time a return, as those of Spill do; 0 is the gateway's default.
	Dwell, Ramp time.Duration `json:",omitempty"`
}

// Symptom is what callers get from a degraded target.
type Symptom string

// The symptoms.
const (
	// SymptomFailed is errors: a refusal, a reset, or a status that says failure.
	SymptomFailed Symptom = "Failed"
	// SymptomAbandoned is clients that give up before an answer comes.
	SymptomAbandoned Symptom = "Abandoned"
	// SymptomSlow is answers that take longer than Degradation.Limit.
	SymptomSlow Symptom = "Slow"
	// SymptomDifferent is statuses that the service does not usually give, such as 404 in place of 200.
	SymptomDifferent Symptom = "Different"
	// SymptomIdle is open TCP connections on which neither side has sent a byte.
	SymptomIdle Symptom = "Idle"
	// SymptomLoss is packets that the network path loses.
	SymptomLoss Symptom = "Loss"
	// SymptomQueueing is probes that wait on the network path, or data that makes no progress there.
	SymptomQueueing Symptom = "Queueing"
	// SymptomCheck is endpoints that fail the export's health check.
	SymptomCheck Symptom = "HealthCheck"
)

// Degradation is the evidence that a cluster serves badly.
type Degradation struct {
	Symptom Symptom
	// Limit is the time that SymptomSlow and SymptomQueueing refer to.
	Limit time.Duration `json:",omitempty"`
	// Here is how much has the symptom at this cluster, and There at Other, in thousandths.
	Here, There uint16
	// Other is the cluster that does better. Without one, nothing moves.
	Other ClusterName `json:",omitempty"`
	// Moved is the part of the cluster's calls that goes elsewhere first, in thousandths.
	Moved uint16
	// Only is the class of the calls that have the symptom, if the others do not. The figures are still of all calls.
	Only CallClass `json:",omitempty"`
	// Veto says why the calls stay; zero if they move, or if no other cluster has been tried.
	Veto Veto `json:",omitzero"`
	// Needs is the setting without which the symptom moves no call; empty if none is missing.
	Needs MoveSetting `json:",omitempty"`
}

// MoveSetting is a setting of a policy that lets more symptoms move calls than the default does.
type MoveSetting string

// The settings, as a policy writes them.
const (
	NeedsLatencyP99      MoveSetting = "objectives.latencyP99"
	NeedsLowerLatencyP99 MoveSetting = "a lower objectives.latencyP99"
	NeedsFailureCodes    MoveSetting = "failureCodes"
	NeedsMove            MoveSetting = "degraded: Move"
)

// Quoted sets the setting off from the sentence around it.
func (s MoveSetting) Quoted() string {
	if s == NeedsLowerLatencyP99 {
		return "a lower " + NeedsLatencyP99.Quoted()
	}
	return "`" + string(s) + "`"
}

// Advisory says that the calls have changed, but do not fail. Only the service's owner knows whether that is a fault.
func (d Degradation) Advisory() bool {
	return d.Needs != "" && d.Symptom != SymptomFailed && d.Symptom != SymptomAbandoned
}

// CallClass is a part of a service's calls that is judged and moved by itself.
type CallClass string

// The classes.
const (
	// Reads are requests with a safe method, and all connections and flows.
	Reads CallClass = "reads"
	// Writes are all other requests.
	Writes CallClass = "writes"
)

// Veto is why a move was refused or taken back.
type Veto struct {
	// Cluster has got some of the calls, of which Share thousandths had the Symptom. Like the figures of its
	// Degradation, Share is of all calls, even if only one class has the symptom.
	Cluster ClusterName
	Symptom Symptom
	Share   uint16
	// TakenBack says that the calls had moved.
	TakenBack bool `json:",omitempty"`
}

// String is such as "a move to us-west was refused: 40 % of calls failed there".
func (v Veto) String() string {
	verb, what := "refused", Degradation{Symptom: v.Symptom}.what()
	if v.TakenBack {
		verb = "taken back"
	}
	if v.Symptom == SymptomSlow {
		what = "of calls were slow"
	}
	return fmt.Sprintf("a move to %s was %s: %s %s there", v.Cluster, verb, percent(v.Share), what)
}

// Describe gives the evidence against a cluster, such as "41 % of calls got no answer in us-east, 0 % in us-west".
func (d Degradation) Describe(cluster ClusterName) string {
	text := d.Finding() + " in " + string(cluster)
	if d.Only != "" {
		text += " (all of them " + string(d.Only) + ")"
	}
	switch {
	case d.Needs != "":
		return text + "; calls move for this only if the RoutingPolicy has " + d.Needs.Quoted()
	case d.Other != "":
		return fmt.Sprintf("%s, %s in %s", text, percent(d.There), d.Other)
	case d.Veto.Cluster != "":
		return text + ", and no other cluster is known to do better; " + d.Veto.String()
	}
	return text + ", and no other cluster is known to do better"
}

// String is Describe for a cluster whose name is not at hand.
func (d Degradation) String() string { return d.Describe("the target") }

// Finding gives the evidence without a place or a comparison, such as "41 % of calls failed".
func (d Degradation) Finding() string { return percent(d.Here) + " " + d.what() }

// IsZero says that there is no evidence.
func (d Degradation) IsZero() bool { return d == Degradation{} }

func (d Degradation) what() string {
	switch d.Symptom {
	case SymptomFailed:
		return "of calls failed"
	case SymptomAbandoned:
		return "of calls got no answer"
	case SymptomSlow:
		return "of calls took longer than " + d.Limit.String()
	case SymptomDifferent:
		return "of calls got an unexpected status"
	case SymptomIdle:
		return "of connections carry no byte"
	case SymptomLoss:
		return "of packets lost"
	case SymptomQueueing:
		return "of probes delayed by over " + d.Limit.String()
	case SymptomCheck:
		return "of endpoints fail the health check"
	}
	return "of calls went wrong" // a symptom of a later release
}

func percent(thousandths uint16) string { return WholePercent(float64(thousandths) / 1000) }
