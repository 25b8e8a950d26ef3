package telemetry

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// A gateway writes one batch of audit records in refusalsEvery at most. A batch tells maxRefusalKinds
// kinds of refusals apart, and sums up the rest by calling cluster.
const refusalsEvery, maxRefusalKinds = 5 * time.Second, 100

// The values of the label action.
const (
	actionRefused     = string(audit.Refused)
	actionWouldRefuse = string(audit.WouldRefuse)
	actionClosed      = "closed"
)

// ReasonUnstampable closes a connection in which the gateway cannot guarantee the caller header.
const ReasonUnstampable access.Reason = "CallerHeaderUnsupported"

// reasonRateLimited marks the record that sums up what a batch does not tell apart.
const reasonRateLimited access.Reason = "RateLimited"

// refusal is what the events of one audit record have in common.
type refusal struct {
	action  string
	port    federation.ServicePort
	cluster federation.ClusterName
	caller  access.Caller
	reason  access.Reason
	policy  string
}

// Refusals judges calls by the access rules, and counts and records those that the rules refuse or
// would refuse. Any goroutine may call it. Only Run writes to the log.
type Refusals struct {
	log   *slog.Logger
	total *prometheus.CounterVec
	limit *seriesLimit
	wake  chan struct{} // from note to Run; buffer 1, full = already told

	mu      sync.Mutex
	pending map[refusal]uint64
}

func newRefusals(reg prometheus.Registerer, log *slog.Logger) *Refusals {
	r := &Refusals{log: log, limit: newSeriesLimit(maxRefusalSeries, 1), wake: make(chan struct{}, 1), pending: map[refusal]uint64{},
		total: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "causeway_gateway_access_refusals_total",
			Help: "Connections, flows and requests that access rules have refused, would refuse (Audit mode) or have closed, by side, service, calling cluster, action and reason.",
		}, []string{"side", "service", "cluster", "action", "reason"})}
	reg.MustRegister(r.total)
	return r
}

// Admit says whether a new call may reach this cluster's pods.
func (r *Refusals) Admit(side string, t *table.Table, port federation.ServicePort, cluster federation.ClusterName, caller access.Caller) bool {
	d := authorize(t, port.Service, cluster, caller)
	switch d.Verdict {
	case access.Deny:
		r.note(side, refusal{actionRefused, port, cluster, caller, d.Reason, d.Policy})
	case access.Audit:
		r.note(side, refusal{actionWouldRefuse, port, cluster, caller, d.Reason, d.Policy})
	}
	return d.Allowed()
}

// Revoked says whether an open call has lost its access. The caller then ends it.
func (r *Refusals) Revoked(side string, t *table.Table, port federation.ServicePort, cluster federation.ClusterName, caller access.Caller) bool {
	d := authorize(t, port.Service, cluster, caller)
	if !d.Allowed() {
		r.note(side, refusal{actionClosed, port, cluster, caller, d.Reason, d.Policy})
	}
	return !d.Allowed()
}

// Closed records an open call that is ended for another reason than a rule's verdict.
func (r *Refusals) Closed(side string, port federation.ServicePort, cluster federation.ClusterName, caller access.Caller, reason access.Reason) {
	r.note(side, refusal{action: actionClosed, port: port, cluster: cluster, caller: caller, reason: reason})
}

func (r *Refusals) note(side string, what refusal) {
	r.total.WithLabelValues(r.limit.admit(side, what.port.String(), string(what.cluster), what.action, string(what.reason))...).Inc()
	r.mu.Lock()
	if _, known := r.pending[what]; !known && len(r.pending) >= maxRefusalKinds {
		what = refusal{action: what.action, cluster: what.cluster, reason: reasonRateLimited}
	}
	r.pending[what]++
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Run writes the audit records of the cluster self until ctx ends: the first at once, and then in batches.
func (r *Refusals) Run(ctx context.Context, self federation.ClusterName) {
	defer r.flush(self)
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		}
		r.flush(self)
		select {
		case <-ctx.Done():
			return
		case <-time.After(refusalsEvery):
		}
	}
}

func (r *Refusals) flush(self federation.ClusterName) {
	r.mu.Lock()
	batch := r.pending
	r.pending = map[refusal]uint64{}
	r.mu.Unlock()
	for what, count := range batch {
		audit.Write(r.log, what.record(self, count))
	}
}

func (f refusal) record(self federation.ClusterName, count uint64) audit.Record {
	rec := audit.Record{Kind: audit.KindAccess, Action: audit.Refused, Cluster: string(self), Actor: string(f.cluster), Reason: string(f.reason), Count: count}
	if f.action == actionWouldRefuse {
		rec.Action = audit.WouldRefuse
	}
	if f.reason == reasonRateLimited {
		rec.Detail = fmt.Sprintf("further calls, beyond %d kinds in %s", maxRefusalKinds, refusalsEvery)
		return rec
	}
	if f.caller.Known() {
		rec.Actor += "/" + f.caller.String()
	}
	rec.Object, rec.Detail = audit.Object("Service", f.port.Service.Namespace, f.port.Service.Name), "a call to port "+f.port.PortText()
	if f.action == actionClosed {
		rec.Detail = "an open call to port " + f.port.PortText() + " was ended"
	}
	if f.policy != "" {
		rec.Detail += "; no rule of AccessPolicy " + f.policy + " matches"
	}
	return rec
}
