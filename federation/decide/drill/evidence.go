package drill

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

// standbyFlaw names the first standby that has failed real calls or a check, or returns "". rise and proof are as in worseAnswers.
func standbyFlaw(readings []federation.DrillReading, rise, proof float64) string {
	for _, r := range readings {
		if flaw := cmp.Or(worseAnswers(r, rise, proof), failedCheck(r)); flaw != "" {
			return fmt.Sprintf("clients in %s of %s: %s", r.Client, r.Service, flaw)
		}
	}
	return ""
}

// StandbyFailed says whether a standby has failed a reading's checks or real calls, by the strictest bound that can end a drill.
func StandbyFailed(s federation.DrillSpec, r federation.DrillReading) bool {
	return standbyFlaw([]federation.DrillReading{r}, min(minRise, destination.Allowed(s.Objectives.Errors)), clearly) != ""
}

// standby is a cluster as the standby of a port.
type standby struct {
	port    federation.ServicePort
	cluster federation.ClusterName
}

// bestChecks has a result for each standby: a proof if any client has one, since rules may keep the others from checking.
func bestChecks(readings []federation.DrillReading) map[standby]federation.StandbyCheck {
	out := map[standby]federation.StandbyCheck{}
	for _, r := range readings {
		for _, c := range r.Checks {
			if at := (standby{r.Service, c.Cluster}); out[at].Sent == 0 || c.Proves() {
				out[at] = c
			}
		}
	}
	return out
}

// evidence says for each port what its verdict rests on. Checks count only if each standby has had them.
func evidence(s federation.DrillSpec, readings []federation.DrillReading) map[federation.ServicePort]federation.DrillEvidence {
	called, checked := map[federation.ServicePort]bool{}, map[federation.ServicePort]bool{}
	for _, r := range readings {
		called[r.Service] = called[r.Service] || calledStandby(s, r)
	}
	for at, c := range bestChecks(readings) {
		others, seen := checked[at.port]
		checked[at.port] = (others || !seen) && (c.Proves() || c.Fails())
	}
	out := map[federation.ServicePort]federation.DrillEvidence{}
	for port := range called {
		switch {
		case called[port] && checked[port]:
			out[port] = federation.EvidenceBoth
		case called[port]:
			out[port] = federation.EvidenceCalls
		case checked[port]:
			out[port] = federation.EvidenceChecks
		default:
			out[port] = federation.EvidenceConnections
		}
	}
	return out
}

// evidenceText continues a verdict, such as "; evidence: checks for shop/cart:80, only connections for shop/db:5432".
func evidenceText(s federation.DrillSpec, readings []federation.DrillReading) string {
	ports := map[federation.DrillEvidence][]string{}
	for port, kind := range evidence(s, readings) {
		ports[kind] = append(ports[kind], port.String())
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(ports)) {
		if slices.Sort(ports[kind]); len(ports) == 1 {
			parts = append(parts, string(kind))
		} else {
			parts = append(parts, fmt.Sprintf("%s (%s)", kind, some(ports[kind])))
		}
	}
	return "; evidence: " + strings.Join(parts, ", ") + notChecked(s, readings)
}

// notChecked continues a verdict with the checks that were not sent.
func notChecked(s federation.DrillSpec, readings []federation.DrillReading) string {
	var all []string
	offered := map[federation.ServiceName]bool{}
	for at, c := range bestChecks(readings) {
		if offered[at.port.Service] = true; c.Sent == 0 && (!c.Probe || s.ChecksOnly) {
			all = append(all, fmt.Sprintf("%s in %s (%s)", at.port, at.cluster, cmp.Or(c.Finding, "no result in time")))
		}
	}
	for _, c := range s.Checks {
		if !offered[c.Service] {
			all = append(all, fmt.Sprintf("%s (no caller may use a standby)", c.Service))
		}
	}
	if slices.Sort(all); len(all) == 0 {
		return ""
	}
	return "; not checked: " + some(slices.Compact(all))
}

// blindSpots continues a verdict with the pods and callers that the run could not see.
func (c change) blindSpots(readings []federation.DrillReading) (text string) {
	s := c.run.DrillSpec
	if ports := c.gatewayOnly(readings); len(ports) > 0 && !s.ChecksOnly {
		text = "; probes ended at the exporter's gateway, and only real calls and checks of the Service's own ports reached the pods: " + some(ports)
	}
	var direct []string
	for _, e := range c.in.World.Inputs.Exports[s.Target.Service] {
		if !s.LocalCallers || e.Properties == nil || !s.Target.Hits(c.in.Members[e.Cluster]) {
			continue
		}
		names := slices.Clip(e.Properties.BoundBypasses)
		if e.Properties.UnboundBypass {
			names = append(names, e.Service.Name)
		}
		for _, name := range names {
			direct = append(direct, fmt.Sprintf("%s/%s in %s", e.Service.Namespace, name, e.Cluster))
		}
	}
	if len(direct) > 0 {
		text += "; not rehearsed, because their callers do not pass the gateways: the Services " + some(direct)
	}
	return text
}

// gatewayOnly lists the measured ports that do not promise HTTP.
func (c change) gatewayOnly(readings []federation.DrillReading) (ports []string) {
	for _, r := range readings {
		http := slices.ContainsFunc(c.in.World.Inputs.Exports[r.Service.Service], func(e federation.Export) bool {
			return slices.ContainsFunc(e.Ports, func(p federation.ExportedPort) bool {
				return p.Port == r.Service.Port && federation.IsHTTP(p.AppProtocol)
			})
		})
		if !http {
			ports = append(ports, r.Service.String())
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// proofs are the run's earlier ones, with those that its end adds. A failed run proves nothing of the ports that did not fail,
// unless it has failed only because other ports were not measured. Failures are sorted first.
func (c change) proofs(r federation.DrillRun, readings []federation.DrillReading, seen coverage) []federation.DrillProof {
	s, passed := r.DrillSpec, r.Phase == federation.DrillPassed || r.Reason == ReasonNotMeasured && r.Total.Partial
	dead, failed := struck(s, c.in.Members), map[federation.ServicePort]bool{}
	if len(dead) == 0 || !passed && r.Reason != ReasonStandbyFails && (r.Phase != federation.DrillFailed || r.Reason == ReasonNotMeasured) {
		return r.Proofs
	}
	region := c.in.Members[dead[0]].Region
	if len(hit(federation.DrillTarget{Region: region}, c.in.Members)) > len(dead) { // its standby may be in the same region
		return r.Proofs
	}
	for _, one := range readings {
		reason, _ := miss(s, dead, one)
		failed[one.Service] = failed[one.Service] || reason != "" && reason != ReasonNotMeasured
	}
	var out []federation.DrillProof
	kinds := evidence(s, readings)
	for _, port := range slices.SortedFunc(maps.Keys(kinds), federation.ServicePort.Compare) {
		if failed[port] || passed && seen.covers(port) && (!s.ChecksOnly || kinds[port] != federation.EvidenceConnections) {
			out = append(out, federation.DrillProof{Region: region, Service: port, At: r.Began, Passed: passed, Evidence: kinds[port], ChecksOnly: s.ChecksOnly})
		}
	}
	for _, old := range r.Proofs {
		if old.Passed && old.Region == region && seen.mayHaveFailed(old.Service) {
			continue
		}
		if !slices.ContainsFunc(out, func(p federation.DrillProof) bool { return p.Region == old.Region && p.Service == old.Service }) {
			out = append(out, old)
		}
	}
	failuresFirst := func(p federation.DrillProof) int { return slices.Index([]bool{!p.Passed, true}, true) }
	slices.SortStableFunc(out, func(a, b federation.DrillProof) int { return failuresFirst(a) - failuresFirst(b) })
	return out[:min(len(out), federation.MaxDrillReadings)]
}

// findings merges the findings of a finished run with the earlier ones, and drops those that are superseded. Failures
// are sorted first. A pass counts only if every calling cluster has reported on its port.
func (c change) findings(r federation.DrillRun, readings []federation.DrillReading, seen coverage) []federation.Finding {
	if r.Phase != federation.DrillPassed && r.Phase != federation.DrillFailed && r.Reason != ReasonStandbyFails {
		return r.Findings
	}
	var found []federation.Finding
	for _, one := range readings {
		for _, f := range append(ofCalls(r, one), ofChecks(one)...) {
			if f.Failure == "" && (void(r) || !seen.covers(one.Service)) {
				continue
			}
			f.Service, f.At, f.UnderFault = one.Service, c.in.Wall.UTC(), one.Injected
			f.Pods = destination.PodsOf(c.in.Presence[f.Cluster].Moves, one.Service)
			f.After = c.watch.known.Failures(f.Service, f.Cluster)
			found = append(found, f)
		}
	}
	slices.SortStableFunc(found, strongestFirst)
	var out []federation.Finding
	for _, f := range append(found, r.Findings...) {
		if f.Failure == "" && seen.mayHaveFailed(f.Service) {
			continue
		}
		if !slices.ContainsFunc(out, func(kept federation.Finding) bool { return replaces(kept, f) }) {
			out = append(out, f)
		}
	}
	slices.SortStableFunc(out, strongestFirst)
	return out[:min(len(out), federation.MaxDrillReadings)]
}

func replaces(kept, f federation.Finding) bool {
	return kept.Service == f.Service && kept.Cluster == f.Cluster && destination.Supersedes(kept, f)
}

// strongestFirst puts failures before passes, and those with writes before those without.
func strongestFirst(a, b federation.Finding) int {
	rank := func(f federation.Finding) int { return slices.Index([]bool{f.Failure != "", f.Writes, true}, true) }
	return rank(a) - rank(b)
}

func ofCalls(run federation.DrillRun, r federation.DrillReading) (out []federation.Finding) {
	compared := run.Phase != federation.DrillAborted && calledStandby(run.DrillSpec, r)
	for _, at := range r.Answers {
		worse := worseAt(r, at, destination.Allowed(run.DrillSpec.Objectives.Errors), clearly)
		served := at.Standby && at.Phase == federation.DrillInjected && at.Counts.Total() >= destination.FewAnswers
		switch {
		case worse.Text != "":
			out = append(out, federation.Finding{Cluster: at.Cluster, Evidence: federation.EvidenceCalls, Failure: worse.Text, Writes: worse.Writes})
		case compared && served:
			out = append(out, federation.Finding{Cluster: at.Cluster, Evidence: federation.EvidenceCalls, Writes: at.Writes[federation.AnswerOK] > 0})
		}
	}
	return out
}

func ofChecks(r federation.DrillReading) (out []federation.Finding) {
	for _, c := range r.Checks {
		if c.Fails() || !c.Pending && c.Sent > c.Failed {
			out = append(out, c.AsFinding())
		}
	}
	return out
}
