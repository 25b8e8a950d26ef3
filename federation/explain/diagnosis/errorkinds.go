package diagnosis

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// errorTraits are what one kind of error means for a finding.
type errorTraits struct {
	detail explain.Detail
	// causes are those of the findings that the kind can narrow down.
	causes []explain.Cause
	// next is empty for a timeout, whose step depends on the cause.
	next stepKind
	// direct says that no service which the pods call can be behind it.
	direct bool
}

var (
	ofFailingPods = []explain.Cause{explain.CausePodsFail}
	ofRules       = []explain.Cause{explain.CauseRule}
	ofTimeouts    = []explain.Cause{explain.CauseRule, explain.CausePodsHang}
)

// errorKinds has an entry for each kind but table.ErrorUnknown.
var errorKinds = [len(table.Errors{})]errorTraits{
	table.ErrorStatus:         {explain.DetailServerError, ofFailingPods, checkPodsAndDeps, false},
	table.ErrorRefused:        {explain.DetailConnectionRefused, ofFailingPods, checkTargetPort, true},
	table.ErrorConnectTimeout: {explain.DetailConnectTimeout, ofFailingPods, checkDrops, true},
	table.ErrorUnreachable:    {explain.DetailPodUnreachable, ofFailingPods, checkEndpoints, true},
	table.ErrorNotHTTP:        {explain.DetailNotHTTP, ofFailingPods, checkProtocol, true},
	table.ErrorReset:          {explain.DetailConnectionReset, ofFailingPods, checkResets, false},
	table.ErrorBrokenOff:      {explain.DetailResponseBrokenOff, ofFailingPods, checkCrashes, false},
	table.ErrorPolicyTimeout:  {explain.DetailTimeout, ofTimeouts, "", false},
	table.ErrorTryTimeout:     {explain.DetailTimeout, ofTimeouts, "", false},
	table.ErrorRouteTimeout:   {explain.DetailTimeout, ofTimeouts, "", false},
	table.ErrorBackendTimeout: {explain.DetailTimeout, ofTimeouts, "", false},
	table.ErrorInvalidRoute:   {explain.DetailInvalidRoute, ofRules, checkRoutes, true},
	table.ErrorNotExported:    {explain.DetailNotServed, ofRules, checkExport, true},
	table.ErrorPodLimit:       {explain.DetailConnectionLimit, ofRules, raisePodLimit, true},
	table.ErrorCircuitBreaker: {explain.DetailCircuitBreaker, ofRules, checkBreaker, true},
}

// errorKind is the kind of at least half of a cluster's failures that fit a cause; table.ErrorUnknown if none is.
func (e *examination) errorKind(cluster federation.ClusterName, cause explain.Cause, failures uint32) (kind table.ErrorKind) {
	o, most := e.requests[cluster].Outcomes, uint32(0)
	for i := range errorKinds {
		if n := max(o.Calls[i], o.Tries[i]); n > most && 2*n >= failures && slices.Contains(errorKinds[i].causes, cause) {
			kind, most = table.ErrorKind(i), n //nolint:gosec // an index of Errors
		}
	}
	return kind
}

// narrow notes the kind of a finding's failures. Pods that take as long as ever have not begun to hang: their timeout is too short.
func (e *examination) narrow(f *finding, failures uint32) {
	f.kind = e.errorKind(f.cluster, f.cause, failures)
	b, timeout := e.baseline(f.cluster), e.requests[f.cluster].Outcomes.Timeout
	switch c, l := e.candidate(f.cluster), e.link(f.cluster); {
	case f.cause == explain.CausePodsFail && c.HealthKnown && c.Ready == 0, f.kind == table.ErrorNotExported && e.rule() != anyRule:
		f.kind = table.ErrorUnknown
	case !f.kind.IsTimeout():
	case f.cause == explain.CauseRule && l.slow():
		f.cause = explain.CauseLinkSlow
	case b.answered() >= 1 && b.pod.total() >= minBaseline && b.total() >= timeout-timeout/5:
		f.cause = explain.CauseRule
	}
}

// failure copies what the window shows of a finding with a kind.
func (e *examination) failure(f *finding) failure {
	o := e.requests[f.cluster].Outcomes
	out := failure{kind: f.kind, port: e.decision.Port, podPort: e.podPort(f.cluster), perTry: e.decision.HTTP.PerTryTimeout > 0, timeout: o.Timeout, rtt: e.link(f.cluster).rtt}
	out.status, out.mixed = failingStatus(&o.Statuses)
	if b := e.baseline(f.cluster); b.pod.total() >= minBaseline {
		out.usual = b.total()
	}
	return out
}

// podPort is the port on which a cluster's pods have failed; 0 is unknown.
func (e *examination) podPort(cluster federation.ClusterName) uint16 {
	if port := e.requests[cluster].Outcomes.PodPort; port != 0 || cluster != e.in.Self || e.in.Pods == nil {
		return port
	}
	return e.in.Pods(e.decision.Port).port()
}

// failingStatus is that of at least half of the failures, or 0. mixed says that some have another.
func failingStatus(counts *table.StatusCounts) (status table.Status, mixed bool) {
	var most, all uint32
	for i, n := range counts {
		if s := table.StatusAt(i); s.Fails() {
			if all += n; n > most {
				status, most = s, n
			}
		}
	}
	if 2*most < all {
		return 0, true
	}
	return status, most < all
}
