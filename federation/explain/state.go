package explain

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// The details that come from the control plane's state, and need no calls. With CauseNone they name a state that no call has felt.
const (
	// DetailNoCluster means that no exporter can take a call.
	DetailNoCluster Detail = "NoEligibleCluster"
	// DetailActiveCluster means that the active cluster has lost its lease, or is about to.
	DetailActiveCluster Detail = "ActiveClusterLease"
	// DetailDegraded means that the gateways or a health check find that a cluster serves badly. With DetailRecovering
	// they still do, but no try has failed there in the last 10 s.
	DetailDegraded   Detail = "ClusterDegraded"
	DetailRecovering Detail = "ClusterRecovering"
	// DetailPolicy means that a RoutingPolicy is not accepted, or that a residency rule names a place without a cluster.
	DetailPolicy Detail = "PolicyMistake"
	// DetailImpaired means that an exporter lacks pods, cannot be reached, or is drained or held.
	DetailImpaired Detail = "ClusterImpaired"
	// DetailExport means that an export has ended, or is ignored.
	DetailExport Detail = "ExportMissing"
	// DetailPortRemoved means that the service no longer has another port, which has lately been called.
	DetailPortRemoved Detail = "PortRemoved"
	// DetailShedding means that calls would be refused for lack of capacity.
	DetailShedding Detail = "Shedding"
	// DetailMovePending means that calls wait for a dwell, or would move in the mode Automatic.
	DetailMovePending Detail = "MovePending"
	// DetailLate means that more responses are late than latencyP99 allows.
	DetailLate Detail = "LateResponses"
	// DetailBudgetBurns means that callers have lately used up the error budget too fast.
	DetailBudgetBurns Detail = "BudgetBurns"
	// DetailControlPlane means that routes or endpoints may be out of date.
	DetailControlPlane Detail = "ControlPlane"
	// DetailRecorded stands for any of these where only the condition CallsHealthy was read, which has no field for it.
	DetailRecorded Detail = "Recorded"
	// DetailImport means that the ServiceImport is not ready.
	DetailImport Detail = "ImportNotReady"
)

// NamesState says whether a diagnosis without a cause begins with a state of the control plane.
func (d *Diagnosis) NamesState() bool {
	return d.Cause == CauseNone && d.Detail != "" && d.Detail != DetailConnectionsBusy
}

// Tells says whether the port's diagnosis begins with a state, so that another line need not repeat it.
func (s *Service) Tells(state Detail) bool { return s.Diagnosis != nil && s.Diagnosis.Detail == state }

// LeadWith puts a graver finding and its next step first. The diagnosis then no longer calls the port healthy.
func (d *Diagnosis) LeadWith(finding, next string) {
	d.Finding, d.Observed, d.Next = strings.TrimSpace(finding+" "+cmp.Or(d.Observed, d.Finding)), "", next
}

// Written is the remark on a text that was read from a condition; empty if its time is unknown.
func Written(at, now time.Time) string {
	if at.IsZero() {
		return ""
	}
	return fmt.Sprintf(" (written at %s, %s ago)", at.Format("2006-01-02 15:04:05 MST"), max(0, now.Sub(at)).Round(time.Second))
}

// shownElsewhere says whether lists of troubled ports leave d out, because they show its state on a line of its own.
func (d *Diagnosis) shownElsewhere(called bool) bool {
	return d.Detail == DetailDegraded || !called && d.Cause != CausePodsFail && (d.Detail == DetailNoCluster || d.Detail == DetailInvalidRoute)
}

// Import is the answer to GET /v1/import: why a service has no ServiceImport that leads to the gateways.
type Import struct {
	// Reason is absent, like the rest, if it has one.
	Reason ImportReason `json:"reason,omitempty"`
	// Finding is the fact, and Next the step to take, both in whole sentences.
	Finding string `json:"finding,omitempty"`
	Next    string `json:"next,omitempty"`
}

func (i Import) String() string { return strings.TrimSpace(i.Finding + " " + i.Next) }

// ImportReason is the kind of an Import's finding.
type ImportReason string

// The reasons.
const (
	ImportNotExported ImportReason = "NotExported"
	ImportUnexported  ImportReason = "ExportEnded"
	ImportIgnored     ImportReason = "ExportIgnored"
	ImportDenied      ImportReason = "AccessDenied"
	ImportNoNamespace ImportReason = "NoNamespace"
	ImportHeadless    ImportReason = "Headless"
	ImportNotReady    ImportReason = "NotReady"
	// ImportPending means that the operator has yet to read the policy store, or to write the import.
	ImportPending ImportReason = "Pending"
)

// Lead puts the finding of an import that is not ready before a diagnosis that names no cause.
func (i Import) Lead(d *Diagnosis) {
	if i.Reason == ImportNotReady && d != nil && (d.Cause == CauseNone || d.Cause == CauseUndecided) {
		d.Cause, d.Detail = CauseUndecided, DetailImport
		d.LeadWith(i.Finding, i.Next)
	}
}
