package check

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// ShortOfCPU says whether some gateway of the cluster is.
func (f *Facts) ShortOfCPU() bool {
	return slices.ContainsFunc(f.Status.Value.Gateways, func(g explain.Gateway) bool { return g.ShortOfCPU != nil })
}

// checkGatewayCPU has a result for each gateway that is short of CPU, or whose peers are. It fails where calls are refused.
func checkGatewayCPU(j judge) []Result {
	var out []Result
	for _, g := range j.Status.Value.Gateways {
		if short := g.ShortOfCPU; short != nil {
			report := gatewayCPU.warn
			if slices.ContainsFunc(short.Shed, func(shed explain.ShedCalls) bool { return concernsCalls(j, shed) }) {
				report = gatewayCPU.fail
			}
			out = append(out, report("%s is %s", g.Instance, short).
				fix("If the load is intended, %s (the chart's gateway.replicas and gateway.resources).%s%s", explain.CPURemedy, autoscalerNote(j, short), priorityNote(short)))
		}
		for _, shed := range g.ShedByPeers {
			if concernsCalls(j, shed) {
				out = append(out, gatewayCPU.fail("%s: %s", g.Instance, shed).fix("In %s, %s. Run the check there too.", shed.Peer, explain.CPURemedy))
			}
		}
	}
	return bounded(gatewayCPU, out)
}

func concernsCalls(j judge, shed explain.ShedCalls) bool {
	service, _, _ := strings.Cut(shed.Port, ":")
	return j.concerns(service)
}

func priorityNote(short *explain.CPUShortage) string {
	if len(short.Paced) == 0 {
		return ""
	}
	return " Transfers share the CPU by their RoutingPolicy's priority."
}

// autoscalerNote says why the gateways' autoscaler does not help, if there is one.
func autoscalerNote(j judge, short *explain.CPUShortage) string {
	if j.Autoscalers.Err != nil {
		return fmt.Sprintf(" An autoscaler adds no gateway unless it aims at less than %dm.", short.Millicores)
	}
	for _, scaler := range j.Autoscalers.Value {
		if scaler.Spec.ScaleTargetRef.Name != "causeway-gateway" {
			continue
		}
		if scaler.Status.CurrentReplicas >= scaler.Spec.MaxReplicas {
			return fmt.Sprintf(" The autoscaler is at its limit of %d gateways (gateway.autoscaling.maxReplicas).", scaler.Spec.MaxReplicas)
		}
		for _, m := range scaler.Spec.Metrics {
			if m.Resource == nil || m.Resource.Name != corev1.ResourceCPU || m.Resource.Target.AverageValue == nil {
				continue
			}
			if target := m.Resource.Target.AverageValue.MilliValue(); target >= int64(short.Millicores) {
				return fmt.Sprintf(" The autoscaler will not help: it aims at %dm, which this gateway does not get. Keep gateway.autoscaling.targetCPU below the request.", target)
			}
		}
	}
	return ""
}
