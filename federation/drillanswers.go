package federation

import "time"

// AnswerClass is a group of the results that a caller can get. Its number is stored.
type AnswerClass uint8

// The classes. gRPC codes count as their HTTP equivalents.
const (
	AnswerOK AnswerClass = iota
	AnswerRedirected
	AnswerUnauthorized
	AnswerNotFound
	AnswerThrottled
	AnswerRejected
	AnswerFailed
	// AnswerAbandoned is a client that has left without a response.
	AnswerAbandoned
	// AnswerConnected is a TCP connection that a pod has accepted, whose answers the gateway cannot read.
	AnswerConnected
	answerClasses
)

func (c AnswerClass) String() string {
	return [...]string{"2xx", "3xx", "401/403", "404/410", "429", "other 4xx", "failed", "abandoned", "connected"}[c]
}

// AnswerCounts counts calls by AnswerClass.
type AnswerCounts [answerClasses]uint32

// Plus adds two counts.
func (a AnswerCounts) Plus(o AnswerCounts) AnswerCounts {
	for i := range a {
		a[i] += o[i]
	}
	return a
}

// Total is the number of calls.
func (a AnswerCounts) Total() (n uint32) {
	for _, count := range a {
		n += count
	}
	return n
}

// MaxDrillAnswers bounds the Answers of one reading.
const MaxDrillAnswers = 18

// DrillAnswers is what real callers have got from one cluster in one phase of a run. The phase Baseline includes up to half a minute before the run.
type DrillAnswers struct {
	Cluster ClusterName `json:"cluster"`
	Phase   DrillPhase  `json:"phase"`
	// Standby says that the cluster is to serve during the fault.
	Standby bool         `json:"standby,omitempty"`
	Counts  AnswerCounts `json:"counts"`
	// Writes is the part of Counts whose method is not safe.
	Writes AnswerCounts `json:"writes,omitzero"`
	// Late counts the responses that began after latencyP99, if the policy's objective is about responses.
	Late uint32 `json:"late,omitempty"`
	// Hung says that most calls were waiting for an answer, and none came.
	Hung bool `json:"hung,omitempty"`
	// P50 and P99 are of the time until the response began, rounded up to a power of two of a millisecond.
	P50 time.Duration `json:"p50,omitempty"`
	P99 time.Duration `json:"p99,omitempty"`
}

// DrillEvidence is what a verdict rests on.
type DrillEvidence string

// The kinds of evidence.
const (
	EvidenceConnections DrillEvidence = "only connections"
	EvidenceChecks      DrillEvidence = "checks"
	EvidenceCalls       DrillEvidence = "real calls"
	EvidenceBoth        DrillEvidence = "real calls and checks"
)

// DrillProof is the latest verdict of a drill on a port's standbys for the loss of a region.
type DrillProof struct {
	Region   Region        `json:"region"`
	Service  ServicePort   `json:"service"`
	At       time.Time     `json:"at"`
	Passed   bool          `json:"passed"`
	Evidence DrillEvidence `json:"evidence"`
	// ChecksOnly says that no fault was injected.
	ChecksOnly bool `json:"checksOnly,omitempty"`
}
