package upstream

import (
	"errors"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Identify sets Caller, if some access rule needs it. Other services are not told who calls.
func (s *Search) Identify() {
	if s.Table.CallerNeeded(&s.Route) {
		s.Caller, _ = s.Connector.deps.Caller(s.Client.Addr())
	}
}

// Permitted returns the *table.Forbidden that keeps the client from a candidate, and counts it; nil if there is none.
func (s *Search) Permitted(cand balance.Candidate) error {
	if why := s.forbidden(cand); why != nil {
		s.Connector.deps.Recorder.Forbidden(telemetry.Egress, why)
		return why
	}
	return nil
}

func (s *Search) forbidden(cand balance.Candidate) *table.Forbidden {
	if why := s.Connector.permits(s.Route.Port, cand); why != nil {
		return why
	}
	return s.Connector.ParentForbids(s.Parent, cand.Cluster, cand.Via)
}

// ParentForbids returns the residency of a route's parent that keeps its bytes from a cluster, or from the relay via.
// parent and via may be zero.
func (c *Connector) ParentForbids(parent federation.ServicePort, cluster, via federation.ClusterName) *table.Forbidden {
	if parent.Port == 0 {
		return nil
	}
	if why := c.deps.PermitsParent(parent, cluster); why != nil || via == "" {
		return why
	}
	return c.deps.PermitsParent(parent, via)
}

// CountForbidden counts and logs the clusters that a residency has kept from a search that has ended with err.
// They are no targets, so no attempt has counted them.
func (s *Search) CountForbidden(err error) {
	if !errors.Is(err, ErrNoTarget) {
		return
	}
	deps := &s.Connector.deps
	for _, c := range s.Route.Forbidden {
		why := deps.Permits(s.Route.Port, c)
		if why == nil {
			continue // the rules have just changed
		}
		deps.Recorder.Forbidden(telemetry.Egress, why)
		if why.Cluster != c {
			return // this cluster may not call any
		}
	}
}

// Authorize applies this cluster's access rules to a candidate in this cluster. A peer applies its own.
func (s *Search) Authorize(cand balance.Candidate) error {
	if !cand.Local {
		return nil
	}
	deps := &s.Connector.deps
	t := deps.Table()
	if t != s.Table {
		if _, served := t.Served[s.Route.Port]; !served {
			t = s.Table // the search may still use its endpoints
		}
	}
	if deps.Recorder.Refusals().Admit(telemetry.Egress, t, s.Route.Port, t.Self, s.Caller) {
		return nil
	}
	s.Record.Cluster, s.Record.Gateway = cand.Cluster, ""
	return tunnel.ErrDenied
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
