package upstream

import (
	"errors"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/internal/rules"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Identify sets Caller, if some access rule needs it. Other services are not told who calls.
func (s *Search) Identify() {
	if s.Table.CallerNeeded(&s.Route) {
		s.Caller, _ = s.Connector.deps.Caller(s.Client.Addr())
	}
}

// Call is the client's call to a candidate, as the rules see it.
func (s *Search) Call(cand balance.Candidate) rules.Call {
	c := rules.Call{Port: s.Route.Port, Parent: s.Parent, Cluster: cand.Cluster, Via: cand.Via, Caller: s.Caller}
	if cand.Local {
		c.Way = rules.Local
	}
	return c
}

// Authorize returns why the rules keep the client from a candidate, and records that.
func (s *Search) Authorize(cand balance.Candidate) error {
	deps := &s.Connector.deps
	t := deps.Table()
	if t != s.Table {
		if _, served := t.Served[s.Route.Port]; !served {
			t = s.Table // the search may still use its endpoints
		}
	}
	err := deps.Rules.Authorize(t, new(s.Call(cand)))
	if Denied(err) {
		s.Record.Cluster, s.Record.Gateway = cand.Cluster, ""
	}
	return err
}

// CountForbidden counts and logs the clusters that a residency has kept from a search that has ended with err.
// They are no targets, so no attempt has counted them.
func (s *Search) CountForbidden(err error) {
	if !errors.Is(err, ErrNoTarget) {
		return
	}
	deps := &s.Connector.deps
	for _, c := range s.Route.Forbidden {
		why := deps.Rules.Forbids(&rules.Call{Port: s.Route.Port, Cluster: c})
		if why == nil {
			continue // the rules have just changed
		}
		deps.Recorder.Forbidden(telemetry.Egress, why)
		if why.Cluster != c {
			return // this cluster may not call any
		}
	}
}

// denials tells a client that no cluster allows from one that an allowing cluster has failed.
type denials struct {
	by       []federation.ClusterName
	failedAt federation.ClusterName // of the last failure that was no denial
}

// has says whether a cluster has denied the client. Its other gateways have the same rules.
func (d *denials) has(c federation.ClusterName) bool { return slices.Contains(d.by, c) }

// note records why a cluster has not taken the client, and says whether that was a denial.
func (d *denials) note(c federation.ClusterName, err error) bool {
	if !Denied(err) {
		d.failedAt = c
		return false
	}
	d.by = append(d.by, c)
	return true
}

// cause is the error of a search without success. last is its last failure that was no denial.
func (d *denials) cause(last error) error {
	if len(d.by) > 0 && (d.failedAt == "" || d.has(d.failedAt)) {
		return tunnel.ErrDenied
	}
	return last
}
