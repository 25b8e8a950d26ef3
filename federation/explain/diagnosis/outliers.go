package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/table"
)

// Pods are the ready endpoints of one port in this cluster.
type Pods struct {
	// Ready are their "ip:port", sorted, and Names has the names of the pods that are known.
	Ready []string
	Names map[string]string
}

// port is the one on which all of them listen; 0 if there is no such port.
func (p Pods) port() (port uint16) {
	for i, address := range p.Ready {
		at, _ := netip.ParseAddrPort(address)
		if i > 0 && at.Port() != port {
			return 0
		}
		port = at.Port()
	}
	return port
}

// outliers are the pods of one cluster that serve a port worse than the others. Only those of this cluster have names.
type outliers struct {
	table.Outliers
	names []string
	ready uint32
}

// mergeOutliers joins the gateways' reports. A pod is avoided if any gateway avoids it: the others follow as their calls show the same.
func mergeOutliers(gateways []*table.GatewayReport) map[federation.ServicePort]map[string]table.Outlier {
	all := map[federation.ServicePort]map[string]table.Outlier{}
	for _, g := range gateways {
		for _, o := range g.Outliers {
			if all[o.Port] == nil {
				all[o.Port] = map[string]table.Outlier{}
			}
			was := all[o.Port][o.Address]
			o.Symptom, o.Avoided = max(o.Symptom, was.Symptom), o.Avoided || was.Avoided
			all[o.Port][o.Address] = o
		}
	}
	return all
}

// outliers is zero unless the cluster has other ready pods.
func (e *examination) outliers(cluster federation.ClusterName) outliers {
	out := outliers{Outliers: e.requests[cluster].Outcomes.Outliers, ready: e.candidate(cluster).Ready}
	if reported := e.ownOutliers[e.decision.Port]; cluster == e.in.Self && len(reported) > 0 && e.in.Pods != nil {
		pods := e.in.Pods(e.decision.Port)
		for _, address := range slices.Sorted(maps.Keys(reported)) {
			o := reported[address]
			if _, ready := slices.BinarySearch(pods.Ready, address); !ready || o.Symptom < out.Symptom {
				continue
			}
			if o.Symptom > out.Symptom {
				out.names = nil
			}
			out.Outliers, out.names = out.With(o), append(out.names, "`"+cmp.Or(pods.Names[address], address)+"`")
		}
	}
	if out.Count == 0 || uint32(out.Count) >= out.ready {
		return outliers{}
	}
	return out
}

// symptomWordings have a symptom's cause, and its verb for one pod and for several.
var symptomWordings = map[table.PodSymptom]struct {
	cause        explain.Cause
	one, several string
}{
	table.PodIsSlow:     {explain.CausePodsSlow, "is slow", "are slow"},
	table.PodDiffers:    {explain.CausePodsReject, "answers with other statuses than the rest", "answer with other statuses than the rest"},
	table.PodFailsCheck: {explain.CausePodsFail, "fails the health check", "fail the health check"},
	table.PodHangs:      {explain.CausePodsHang, "does not answer", "do not answer"},
	table.PodRefuses:    {explain.CausePodsFail, "takes no connections", "take no connections"},
	table.PodFails:      {explain.CausePodsFail, "fails", "fail"},
}

// attribute notes the outliers that account for a finding on a share of a cluster's tries. A pod that fails fast may draw twice its share.
func (e *examination) attribute(f *finding, share float64) {
	o := e.outliers(f.cluster)
	timedOut := f.cause == explain.CausePodsHang && o.Symptom == table.PodFails && f.kind.IsTimeout() // its own gateway counts a timeout as a failure
	fits := timedOut || symptomWordings[o.Symptom].cause == f.cause && o.Symptom != table.PodFailsCheck
	if fits && share <= min(0.8, 2*float64(o.Count)/float64(o.ready)) {
		f.outliers = o
	}
}

// findOutliers has an advisory for pods that differ from the others, where the calls show no trouble, as when those pods are avoided.
func (e *examination) findOutliers(cluster federation.ClusterName) {
	o := e.outliers(cluster)
	if o.Count == 0 || e.lagging(cluster) || e.found(cluster, func(explain.Cause) bool { return true }) {
		return
	}
	f := finding{cause: symptomWordings[o.Symptom].cause, cluster: cluster, impact: absorbed, advisory: true, usual: true, outliers: o}
	if f.text = e.subject(&f) + "."; e.all.Count > 0 {
		f.text += " " + e.failedText()
	}
	e.add(f)
}

// outlierSubject is such as "1 of 3 pods in us-east (`web-0`) fails with 500, and is avoided".
func (e *examination) outlierSubject(f *finding) string {
	o := &f.outliers
	text, verb, is := fmt.Sprintf("%d of %d pods in %s", o.Count, o.ready, f.cluster), symptomWordings[o.Symptom].one, "is"
	if o.Count > 1 {
		verb, is = symptomWordings[o.Symptom].several, "are"
	}
	if len(o.names) > 0 {
		text += " (" + someOf(slices.Clone(o.names)) + ")"
	}
	switch {
	case f.kind == table.ErrorStatus:
		verb += e.fill("{status}", f)
	case f.kind == table.ErrorReset:
		verb += " by resetting connections"
	case f.kind.IsTimeout():
		verb += e.fill(" at "+wordings[f.kind].subject, f)
	}
	switch o.Avoided {
	case 0:
		return fmt.Sprintf("%s %s, and %s not avoided", text, verb, is)
	case o.Count:
		return fmt.Sprintf("%s %s, and %s avoided", text, verb, is)
	}
	return fmt.Sprintf("%s %s, with %d of them avoided", text, verb, o.Avoided)
}

func (e *examination) outlierStep(f *finding) string {
	step := "Look at the logs and the node of each such pod, or replace it."
	if f.cluster != e.in.Self {
		step = fmt.Sprintf("`causewayctl explain %s` in %s names each such pod. Look at its logs and its node, or replace it.", e.decision.Port.Service, f.cluster)
	}
	if f.outliers.Symptom == table.PodIsSlow && f.outliers.Avoided == 0 && e.decision.OnDegraded != federation.DegradedMove {
		step += " With `degraded: Move` in the RoutingPolicy, gateways avoid slow pods."
	}
	return step
}
