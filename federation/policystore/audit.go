package policystore

import (
	"cmp"
	"fmt"
	"log/slog"
	"reflect"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// auditor writes the audit records of this cluster's writes, after the store has confirmed them. Each
// method gets old, the value that the write has replaced, and records only a change that matters to people.
// So a restart, a new leader and a new signature leave no record.
type auditor struct {
	log     *slog.Logger
	keys    schema.Keys
	cluster federation.ClusterName
}

func (a auditor) write(r audit.Record) {
	r.Cluster, r.Actor = string(a.cluster), cmp.Or(r.Actor, string(a.cluster))
	audit.Write(a.log, r)
}

// applied records that the value of a key is new or has changed.
func (a auditor) applied(key string, old []byte, detail string) {
	r := a.about(key)
	r.Action, r.Reason, r.Detail = audit.Applied, "Changed", detail
	if old == nil {
		r.Reason = "Created"
	}
	a.write(r)
}

// withdrawn records that a key was deleted.
func (a auditor) withdrawn(key string) { a.withdrawnFor(key, audit.Requester{}) }

func (a auditor) withdrawnFor(key string, by audit.Requester) {
	r := a.about(key)
	r.Action, r.Reason, r.Actor = audit.Withdrawn, "Deleted", by.Cluster
	if by.Account != "" {
		r.Detail = fmt.Sprintf("by %.256q", by.Account)
	}
	a.write(r)
}

// about returns a record with the kind and the object that a key stands for.
func (a auditor) about(key string) audit.Record {
	at, _ := a.keys.Parse(key) // the key has just been written or deleted
	name := func(kind string) string { return audit.Object(kind, at.Namespace, at.Name) }
	switch id := (federation.PolicyID{Origin: at.Cluster, Namespace: at.Namespace, Name: at.Name}); {
	case at.Kind == schema.Exports:
		return audit.Record{Kind: audit.KindExport, Object: name("ServiceExport")}
	case at.Kind == schema.SharedAccess:
		return audit.Record{Kind: audit.KindExport, Object: name("SharedAccess")}
	case at.Kind == schema.Drains:
		return audit.Record{Kind: audit.KindDrain, Object: name("Drain")}
	case at.Kind == schema.Drills, at.Kind == schema.DrillRuns:
		return audit.Record{Kind: audit.KindDrill, Object: name("FailoverDrill")}
	case at.Kind == schema.ExportRules:
		return audit.Record{Kind: audit.KindPolicy, Object: "MeshFederation/exporters"}
	case id == federation.DefaultsOf(at.Cluster):
		return audit.Record{Kind: audit.KindPolicy, Object: "MeshFederation/defaults"}
	}
	return audit.Record{Kind: audit.KindPolicy, Object: name("RoutingPolicy")}
}

func (a auditor) join(action audit.Action, c federation.ClusterName, reason, detail string) {
	a.write(audit.Record{Kind: audit.KindJoin, Action: action, Object: audit.Object("Cluster", string(c)), Reason: reason, Detail: detail})
}

func (a auditor) registered(m federation.Member, old []byte) {
	if old == nil {
		a.join(audit.Applied, m.Name, "Registered", fmt.Sprintf("region %s, trust domain %s, instance %s", m.Region, m.TrustDomain, m.InstanceID))
	}
}

func (a auditor) admitted(n federation.Admission, old []byte) {
	if old == nil {
		a.join(audit.Admitted, n.Cluster, "TokenRedeemed",
			fmt.Sprintf("token %s, region %s, trust domain %s, instance %s", n.Token, n.Location.Region, n.TrustDomain, n.InstanceID))
	}
}

// export leaves out changes of a headless service's pods, which come and go all day, and what the operator has found out about pods.
func (a auditor) export(e federation.Export, old []byte) {
	withoutPods := func(e federation.Export) []byte {
		if e.Pods = nil; e.Properties != nil {
			e.Properties = new(*e.Properties)
			e.Properties.Storage = ""
		}
		value, _ := schema.EncodeExport(e, nil) // no larger than what the store holds
		return value
	}
	was, err := schema.DecodeExport(schema.Ref{}, old)
	if err == nil && schema.Equal(withoutPods(was), withoutPods(e)) {
		return
	}
	var words []string
	for _, p := range e.AllPorts() {
		words = append(words, fmt.Sprintf("port %d/%s", p.Port, p.Protocol))
	}
	if e.Fence.IsSet() {
		words = append(words, e.Fence.String())
	}
	if e.IsStandby() {
		words = append(words, "a standby")
	}
	if e.Headless {
		words = append(words, "headless")
	}
	if e.Audience != nil && e.Audience.Restricted {
		words = append(words, fmt.Sprintf("may be called by %v", e.Audience.Clusters))
	}
	a.applied(a.keys.Export(e.Cluster, e.Service), old, strings.Join(append(words, e.Residency.Words()...), "; "))
}

func (a auditor) exportRules(r federation.ExportRules, old []byte) {
	was, _ := schema.DecodeExportRules(schema.Ref{Cluster: r.Author}, old)
	if was.Equal(r) {
		return
	}
	// Only the differences: the whole list may be longer than a record.
	before := map[string]federation.ExportRule{}
	for _, rule := range was.Rules {
		before[rule.Namespace] = rule
	}
	var words []string
	for _, rule := range r.Rules {
		if !rule.Equal(before[rule.Namespace]) {
			words = append(words, rule.String())
		}
		delete(before, rule.Namespace)
	}
	for _, rule := range was.Rules {
		if _, gone := before[rule.Namespace]; gone {
			words = append(words, rule.Namespace+": entry removed")
		}
	}
	a.applied(a.keys.ExportRules(r.Author), old, strings.Join(words, "; "))
}

// policy gets was, the decoded old value, too.
func (a auditor) policy(p, was federation.Policy, old []byte) {
	if old != nil && p.Same(was.PolicyVersion) && p.Generation == was.Generation && p.Undo == was.Undo && p.Hold == was.Hold && p.Release == was.Release && reflect.DeepEqual(p.Rollout, was.Rollout) {
		return
	}
	words := []string{fmt.Sprintf("generation %d", p.Generation)}
	if p.Undo != 0 {
		words = append(words, fmt.Sprintf("undone to generation %d", p.Undo))
	}
	if p.Release > was.Release {
		words = append(words, fmt.Sprintf("failback release %d", p.Release))
	}
	if p.Hold {
		words = append(words, "rollout paused")
	}
	for _, target := range p.Targets {
		words = append(words, "service "+target.String())
	}
	a.applied(a.keys.Policy(p.ID), old, strings.Join(append(words, p.Words()...), "; "))
}

// rollout records the end of a rollout.
func (a auditor) rollout(r federation.Rollout, old []byte) {
	was, _ := schema.DecodeRollout(schema.Ref{}, old, 0)
	ended := r.Phase == federation.RolloutCompleted || r.Phase == federation.RolloutRolledBack
	if !ended || was.Order == r.Order && was.To == r.To && was.Phase == r.Phase {
		return
	}
	record := a.about(a.keys.Policy(r.Policy))
	record.Action, record.Actor, record.Reason = audit.Finished, string(r.Policy.Origin), string(r.Phase)
	record.Detail = fmt.Sprintf("generation %d: %s", r.To, r.Message)
	a.write(record)
}

func (a auditor) drain(d federation.Drain, old []byte) {
	was, _ := schema.DecodeDrain(schema.Ref{Cluster: d.ID.Origin, Name: d.ID.Name}, old, d.Revision)
	if was == d {
		return
	}
	detail := d.Place()
	if d.For > 0 {
		detail += " for " + d.For.String()
	}
	a.applied(a.keys.Drain(d.ID), old, fmt.Sprintf("%s; by %.256q; why %q", detail, d.By, d.Why))
}

// drill leaves out Ended, which is the author's bookkeeping.
func (a auditor) drill(d federation.Drill, old []byte) {
	was, err := schema.DecodeDrill(schema.Ref{}, old, 0)
	if err == nil && was.Run == d.Run && was.Abort == d.Abort && reflect.DeepEqual(was.DrillSpec, d.DrillSpec) {
		return
	}
	detail := drillWords(d.Run, d.DrillSpec)
	if d.Abort != "" {
		detail += "; abort of run " + d.Abort + " requested"
	}
	a.applied(a.keys.Drill(d.Origin, d.Name), old, detail)
}

// drillRun records the start and the end of a run.
func (a auditor) drillRun(r federation.DrillRun, old []byte) {
	was, err := schema.DecodeDrillRun(schema.Ref{}, old, 0)
	if err == nil && was.Run == r.Run && was.Phase.Active() == r.Phase.Active() {
		return
	}
	record := a.about(a.keys.DrillRun(r.Name))
	record.Actor, record.Reason, record.Detail = string(r.Owner), string(r.Phase), drillWords(r.Run, r.DrillSpec)
	if record.Action = audit.Started; !r.Phase.Active() {
		record.Action, record.Detail = audit.Finished, record.Detail+"; "+r.Message
	}
	a.write(record)
}

func drillWords(run string, s federation.DrillSpec) string {
	words := fmt.Sprintf("run %s; fault %s for %s", run, s.Fault.Kind, s.Duration)
	t := s.Target
	for _, part := range [][2]string{
		{"region", string(t.Region)}, {"cluster", string(t.Cluster)}, {"gateway", t.Gateway},
		{"from", string(t.From)}, {"to", string(t.To)}, {"control plane", string(t.ControlPlane)}, {"except", string(t.Except)},
	} {
		if part[1] != "" {
			words += "; " + part[0] + " " + part[1]
		}
	}
	if t.Service != (federation.ServiceName{}) {
		words += "; service " + t.Service.String()
	}
	if s.Force {
		words += "; forced"
	}
	if s.LocalCallers {
		words += "; local callers too"
	}
	for _, c := range s.Checks {
		words += "; check of " + c.Service.String() + ": " + c.String()
	}
	if s.ChecksOnly {
		words += "; checks only"
	} else if s.DryRun {
		words += "; dry run"
	}
	return words
}
