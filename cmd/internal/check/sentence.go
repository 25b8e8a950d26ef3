package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// leadingWarnings are the checks whose warning may be why calls are slow or fail, or go elsewhere than meant.
// A failure of any check may be.
var leadingWarnings = []id{
	gateways, gatewayCPU, gatewayIsolated, nodeNetwork, trust, link, linkDegraded, peerOperator, degraded, destination, failbackHold,
	activeCluster, serviceExport, serviceRoute, servicePods,
}

// diagnoseService are the sentences of the checked service's ports, the gravest first. If that names no cause, it begins with
// the result that may be one.
func diagnoseService(j judge, r *Report) (out []string) {
	if absent := j.Service.Absent; absent.Reason != "" {
		return []string{plain(absent.String())}
	}
	ports := diagnosedPorts(j)
	if len(ports) == 0 {
		ports = []explain.Service{{Diagnosis: &explain.Diagnosis{Cause: explain.CauseNone}}}
	}
	for i := range ports {
		d := *ports[i].Diagnosis
		if i == 0 {
			d = ledByResult(d, r)
		}
		text := d.String()
		if len(ports) > 1 {
			text = fmt.Sprintf("Port %s: %s", portOf(&ports[i]), text)
		}
		if text != "" {
			out = append(out, plain(text))
		}
	}
	return out
}

// diagnosedPorts has the gravest first. Without the operator's answer, one entry has what the ServiceImport records.
func diagnosedPorts(j judge) []explain.Service {
	if imported := j.Service.Import.Value; j.Status.Err != nil && imported != nil && !j.leaderless {
		d := serviceimport.Recorded(imported)
		written := explain.Written(d.At, j.Now)
		if d.Finding += written; d.Observed != "" {
			d.Observed += written
		}
		return []explain.Service{{Diagnosis: &d}}
	}
	ports := slices.DeleteFunc(slices.Clone(j.Status.Value.Services), func(s explain.Service) bool { return !j.concerns(s.Service) || s.Diagnosis == nil })
	for i := range ports {
		if d, first := ports[i].Diagnosis, ports[0].Diagnosis; d.Graver(first) || first.Cause == explain.CauseNone && !first.NamesState() && d.NamesState() {
			ports[0], ports[i] = ports[i], ports[0]
		}
	}
	return ports
}

// ledByResult puts the first failure before a diagnosis without a cause. If that names no state either, a warning will do.
func ledByResult(d explain.Diagnosis, r *Report) explain.Diagnosis {
	unfound := d.Cause == explain.CauseNone || d.Cause == explain.CauseUndecided && d.Detail == ""
	told := func(one Result) bool { return d.NamesState() && slices.Contains(toldByOperator, id(one.Check)) }
	found, verb := slices.DeleteFunc(r.Results(Failed), told), "fails"
	if len(found) == 0 && d.Cause == explain.CauseNone && !d.NamesState() {
		found, verb = slices.DeleteFunc(r.Results(Warning), func(one Result) bool { return one.Advisory || !slices.Contains(leadingWarnings, id(one.Check)) }), "warns"
	}
	if unfound && len(found) > 0 {
		d.LeadWith(fmt.Sprintf("The check `%s` %s: %s.", found[0].Check, verb, strings.TrimSuffix(found[0].Message, ".")), found[0].Fix)
	}
	return d
}

// toldByOperator are the checks of states that the operator's own sentence has.
var toldByOperator = []id{link, serviceRoute, activeCluster}
