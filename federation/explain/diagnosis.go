package explain

import (
	"fmt"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Cause is why a port's calls are slow or fail. It is also the reason of a ServiceImport's condition CallsHealthy.
type Cause string

// The causes.
const (
	// CauseNone means that calls are as usual, or that there are none.
	CauseNone Cause = "NoCauseFound"
	// CauseUndecided means that something is wrong, and that the evidence does not tell whose fault it is.
	CauseUndecided Cause = "Undecided"
	CausePodsFail  Cause = "PodsFail"
	CausePodsHang  Cause = "PodsHang"
	CausePodsSlow  Cause = "PodsSlow"
	CauseLinkFails Cause = "LinkFails"
	CauseLinkLossy Cause = "LinkLossy"
	CauseLinkSlow  Cause = "LinkSlow"
	// CauseGateways means that the gateways of the Diagnosis' Cluster lack CPU, memory or file descriptors.
	CauseGateways Cause = "GatewaysOverloaded"
	CauseDenied   Cause = "AccessDenied"
	// CauseRule is any other rule: a residency, a fence, a drain, a hold, a route or a limit.
	CauseRule Cause = "Rule"
	// CauseAPIServer means that the operator of the Diagnosis' Cluster cannot read which pods there are.
	CauseAPIServer Cause = "APIServerLost"
	// CauseOperator means that the operator of the Diagnosis' Cluster is silent, so its gateways know only the pods of before.
	CauseOperator Cause = "OperatorLost"
	// CauseDependency means that the pods fail, hang or are slow because of a service that they call; see Diagnosis.Root.
	CauseDependency Cause = "Dependency"
	// CausePodsReject means that the pods answer far more calls than usual with a status that blames the caller, such as 401 or 429.
	// It is always an advisory.
	CausePodsReject Cause = "PodsReject"
)

// Detail narrows a Cause down to one fact, such as "ConnectionRefused". Later releases may add values.
type Detail string

// Evidence is what the gateways have seen of a port's calls, where these show no cause. Later releases may add values.
type Evidence string

// The kinds of evidence.
const (
	// EvidenceAsUsual means that calls have ended in the last 10 s, and were like those before.
	EvidenceAsUsual Evidence = "AsUsual"
	// EvidenceNoCalls means that none has ended.
	EvidenceNoCalls Evidence = "NoCalls"
	// EvidenceOnlyBytes means that open connections are in use, and that gateways cannot read them.
	EvidenceOnlyBytes Evidence = "OnlyBytes"
	// EvidenceNoReports means that no gateway reports to the operator.
	EvidenceNoReports Evidence = "NoReports"
)

// OfPods says whether the pods are at fault.
func (c Cause) OfPods() bool { return c == CausePodsFail || c == CausePodsHang || c == CausePodsSlow }

// OfLink says whether the network between two clusters is at fault.
func (c Cause) OfLink() bool { return c == CauseLinkFails || c == CauseLinkLossy || c == CauseLinkSlow }

// Diagnosis says why one cluster's calls to a port are slow or fail.
type Diagnosis struct {
	Cause Cause `json:"cause"`
	// Detail is absent where no more is known than Cause says.
	Detail Detail `json:"detail,omitempty"`
	// Evidence is absent where a cause is found, or where no cluster can take calls.
	Evidence Evidence `json:"evidence,omitempty"`
	// Advisory marks a cause that is worth knowing and is no failure. Failing is 0 then, and `check --strict` passes.
	Advisory bool `json:"advisory,omitempty"`
	// Cluster is where the cause lies, if it lies in one. Drill is the one that injects it, if any does.
	Cluster string `json:"cluster,omitempty"`
	Drill   string `json:"drill,omitempty"`
	// Finding is the cause with its evidence, and Next the step to take, both in whole sentences.
	Finding string `json:"finding"`
	Next    string `json:"next,omitempty"`
	// Observed is set if Finding begins by calling the port healthy. It is the rest of Finding.
	Observed string `json:"observed,omitempty"`
	// Failing is the part of the calls that have failed or got no answer for this cause, 0 to 1.
	Failing float64 `json:"failing,omitempty"`
	// Share is the part of the tries at Cluster that have failed, got no answer or were rejected, 0 to 1, whether their calls did or not.
	Share float64 `json:"share,omitempty"`
	// At is when the evidence was read.
	At time.Time `json:"at,omitzero"`
	// Splits are those of the clusters that have had tries in the last 10 s, by name.
	Splits []Split `json:"splits,omitempty"`
	// Root is set with CauseDependency.
	Root *Root `json:"root,omitempty"`
}

// MaxThrough bounds the services between a port and its root that are listed.
const MaxThrough = 8

// Root is the port at the end of the calls that account for another's trouble.
type Root struct {
	Service  string              `json:"service"`
	Port     uint16              `json:"port"`
	Protocol federation.Protocol `json:"protocol,omitempty"`
	// Through are the services between the two, in the order of the calls.
	Through []string `json:"through,omitempty"`
	// Cause and Drill are those of its own diagnosis. Cause is Undecided if only its caller's calls show the trouble.
	Cause Cause  `json:"cause"`
	Drill string `json:"drill,omitempty"`
}

// String is the sentence with which explain, check and the console begin.
func (d Diagnosis) String() string { return strings.TrimSpace(d.Finding + " " + d.Next) }

// Graver says whether d has a cause, and one that matters more than o's: only d fails calls, only o is an advisory, or only d is decided.
func (d Diagnosis) Graver(o *Diagnosis) bool {
	switch {
	case d.Cause == CauseNone || o.Cause == CauseNone || o.Cause == "":
		return d.Cause != CauseNone
	case (d.Failing > 0) != (o.Failing > 0):
		return d.Failing > 0
	case d.Advisory != o.Advisory:
		return o.Advisory
	}
	return o.Cause == CauseUndecided && d.Cause != CauseUndecided
}

// Troubled says whether the port has been called, and has a cause. An undecided one counts only if some call was seen.
func (s *Service) Troubled() bool {
	d := s.Diagnosis
	return d != nil && d.Cause != CauseNone && !s.AccessDenied && (d.Cause != CauseUndecided || s.Answers != nil) && !d.shownElsewhere(s.Answers != nil)
}

// Split is where the tries at one cluster spend their time until the answer begins. A part that is absent is unknown.
type Split struct {
	Cluster  string `json:"cluster"`
	Gateways *Part  `json:"gateways,omitempty"`
	Link     *Part  `json:"link,omitempty"`
	Pod      *Part  `json:"pod,omitempty"`
}

// String is such as "gateways under 1 ms; link 216 ms, usually 65; pod unknown".
func (s Split) String() string {
	return fmt.Sprintf("gateways %s; link %s; pod %s", s.Gateways, s.Link, s.Pod)
}

// Part is the median of one part of the time: in the last 10 s, and in the baseline. UsualMS is 0 without a baseline.
type Part struct {
	NowMS   float64 `json:"nowMs"`
	UsualMS float64 `json:"usualMs,omitempty"`
}

func (p *Part) String() string {
	switch {
	case p == nil:
		return "unknown"
	case p.UsualMS == 0:
		return MillisText(p.NowMS)
	case p.AsUsual():
		return MillisText(p.NowMS) + ", as usual"
	}
	return MillisText(p.NowMS) + ", usually " + MillisText(p.UsualMS)
}

// AsUsual says whether the time is within a quarter of the usual one, or 5 ms.
func (p *Part) AsUsual() bool {
	return p.UsualMS > 0 && max(p.NowMS, p.UsualMS) <= max(1.25*min(p.NowMS, p.UsualMS), min(p.NowMS, p.UsualMS)+5)
}

// MillisText writes a time in milliseconds for a sentence.
func MillisText(ms float64) string {
	switch {
	case ms < 1:
		return "under 1 ms"
	case ms < 1000:
		return fmt.Sprintf("%.0f ms", ms)
	}
	return fmt.Sprintf("%.1f s", ms/1000)
}

// SplitPoint is the medians of a port's tries at all clusters in 10 s. A time of 0 is unknown.
type SplitPoint struct {
	Unix       int64   `json:"unix"`
	GatewaysMS float32 `json:"gatewaysMs"`
	LinkMS     float32 `json:"linkMs"`
	PodMS      float32 `json:"podMs"`
}

// RunningDrill is a drill that is under way.
type RunningDrill struct {
	Name  string `json:"name"`
	Phase string `json:"phase"`
	// Fault says in words what it injects, and where.
	Fault string `json:"fault"`
	// EndsAt is about when the fault ends; absent unless it is in force.
	EndsAt time.Time `json:"endsAt,omitzero"`
	// Links are the clusters whose links with this one have the fault.
	Links []string `json:"links,omitempty"`
}

// Until is such as "until 14:05 UTC". It rounds up.
func (d RunningDrill) Until() string {
	return "until " + d.EndsAt.Add(time.Minute-1).UTC().Format("15:04 MST")
}

func (d RunningDrill) String() string {
	if d.EndsAt.IsZero() {
		return fmt.Sprintf("the drill `%s` (%s) is in the phase %s, and injects nothing now", d.Name, d.Fault, d.Phase)
	}
	return fmt.Sprintf("the drill `%s` injects %s %s", d.Name, d.Fault, d.Until())
}
