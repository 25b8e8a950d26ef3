package check

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// maxErrorsPerMille is the share of failed connections to a cluster's pods from which they are reported.
const maxErrorsPerMille = 50

// checkService follows a call: name, ClusterSet IP, local gateways, route, and the exporters' pods.
func checkService(j judge) []Result {
	imported := j.Service.Import.Value
	out := append(checkLocalExport(j), checkImport(j))
	if imported == nil {
		return out
	}
	out = append(out, checkServiceName(j, imported), checkServiceEndpoints(j, imported))
	if imported.Spec.Type == mcs.Headless { // its pods are called by name, so there is no route to choose
		return append(out, checkPeerReplicas(j)...)
	}
	out = append(out, checkProtocols(j, imported)...)
	if j.Status.Err != nil || j.leaderless {
		return append(out, serviceRoute.unread(cmp.Or(j.Status.Err, ErrNoLeader)))
	}
	before := len(out)
	for _, port := range j.Status.Value.Services {
		if port.Service == j.Service.Name.String() {
			out = append(out, checkRoute(j, port)...)
		}
	}
	if len(out) == before {
		out = append(out, serviceRoute.fail("the operator has no route for the service").fix("Repair what fails above, or check again in a few seconds."))
	}
	return out
}

// checkLocalExport has no result if this cluster does not export the service.
func checkLocalExport(j judge) []Result {
	export, name := j.Service.Export, j.Service.Name
	if export.Err != nil {
		return []Result{serviceExport.unread(export.Err)}
	}
	if export.Value == nil {
		return nil
	}
	var out []Result
	for _, c := range export.Value.Status.Conditions {
		good, report := metav1.ConditionTrue, serviceExport.warn
		switch mcs.ServiceExportConditionType(c.Type) {
		case mcs.ServiceExportConditionConflict:
			good = metav1.ConditionFalse
		case mcs.ServiceExportConditionValid, mcs.ServiceExportConditionReady:
			report = serviceExport.fail
		}
		if c.Status != good {
			out = append(out, report("%s: %s", c.Reason, c.Message).
				fix("Correct the Service or the ServiceExport %s: docs/reference/conditions.md#serviceexport-and-serviceimport", name))
		}
	}
	switch {
	case len(export.Value.Status.Conditions) == 0:
		return []Result{serviceExport.fail("no operator has processed this cluster's ServiceExport").fix("Repair what fails above, or check again in a few seconds.")}
	case len(out) == 0:
		return []Result{serviceExport.ok("this cluster exports it")}
	}
	return out
}

func checkImport(j judge) Result {
	s := j.Service
	switch {
	case s.Import.Err != nil:
		return serviceImport.unread(s.Import.Err)
	case s.Namespace.Err == nil && s.Namespace.Value == nil:
		return serviceImport.fail("this cluster has no namespace %s", s.Name.Namespace).fix("Run `kubectl create namespace %s`: services are imported only into namespaces that exist.", s.Name.Namespace)
	case s.Import.Value == nil:
		return serviceImport.fail("there is no ServiceImport %s", s.Name).
			fix("Create a ServiceExport of that name beside the Service, in a cluster that runs it. If there is one, run this check in that cluster. "+
				"`causewayctl explain %s` tells whether an AccessPolicy keeps this cluster out.", s.Name)
	}
	ready := meta.FindStatusCondition(s.Import.Value.Status.Conditions, string(mcs.ServiceImportConditionReady))
	switch {
	case ready == nil:
		return serviceImport.fail("the ServiceImport has no status yet").fix("Check again in a few seconds.")
	case ready.Status != metav1.ConditionTrue:
		return serviceImport.fail("%s: %s", ready.Reason, ready.Message).fix("See the reason %s in docs/reference/conditions.md#serviceexport-and-serviceimport.", ready.Reason)
	}
	var from []string
	for _, c := range s.Import.Value.Status.Clusters {
		from = append(from, c.Cluster)
	}
	return serviceImport.ok("imported from %s", list(from))
}

func checkServiceName(j judge, imported *mcs.ServiceImport) Result {
	name := fmt.Sprintf("%s.%s.svc.%s", imported.Name, imported.Namespace, clusterdns.Zone)
	target := list(imported.Spec.IPs)
	if imported.Spec.Type == mcs.Headless {
		target = "its pods"
	}
	if target == "" {
		return serviceName.fail("%s has no ClusterSet IP", name).fix("See `kubectl --namespace %s describe serviceimport %s`.", imported.Namespace, imported.Name)
	}
	dns := checkDNS(j)
	if i := slices.IndexFunc(dns, func(r Result) bool { return r.Status != OK }); i >= 0 {
		return problem{serviceName.result(dns[i].Status, "%s stands for %s, but may not resolve", name, target)}.fix("See the check `dns` above.")
	}
	return serviceName.ok("%s stands for %s", name, target)
}

func checkServiceEndpoints(j judge, imported *mcs.ServiceImport) Result {
	check, what, fix := serviceGateways, "local gateways", "See this cluster's gateways and operators above."
	if imported.Spec.Type == mcs.Headless {
		check, what, fix = servicePods, "pods", "Make a pod of the Service ready in an exporting cluster."
	}
	if j.Service.Slices.Err != nil {
		return check.unread(j.Service.Slices.Err)
	}
	ready := sets.New[string]()
	for _, slice := range j.Service.Slices.Value {
		for _, e := range slice.Endpoints {
			if ptr.Deref(e.Conditions.Ready, true) {
				ready.Insert(e.Addresses...)
			}
		}
	}
	if ready.Len() == 0 {
		return check.fail("the import leads to no ready %s", what).fix("%s", fix)
	}
	return check.ok("the import leads to %s at %s", what, list(sets.List(ready)))
}

func checkRoute(j judge, s explain.Service) []Result {
	port := fmt.Sprint("port ", s.Port)
	if s.Protocol != "" {
		port += "/" + string(s.Protocol)
	}
	var shares, excluded []string
	var pods []Result
	healthy := false
	for _, c := range s.Candidates {
		if c.In && !c.LastResort {
			healthy = true
		} else {
			excluded = append(excluded, fmt.Sprintf("%s (%s)", c.Cluster, c.Reason))
		}
		if c.Share > 0 {
			name := c.Cluster
			if c.Via != "" {
				name, healthy = name+" via "+c.Via, healthy || routing.Reason(c.Reason) == routing.ReasonRelayed // the link has a result of its own
			}
			shares = append(shares, fmt.Sprintf("%s (%.0f%%)", name, 100*c.Share))
		}
		pods = append(pods, checkExporterPods(j, port, c)...)
	}
	explainIt := fmt.Sprintf("`causewayctl explain %s` shows the rule behind each.", s.Service)
	result := serviceRoute.ok("%s goes to %s", port, cmp.Or(list(shares), s.Goes))
	switch {
	case s.Goes == "":
		result = serviceRoute.fail("%s has no cluster to go to: %s", port, list(excluded)).fix("Make a pod ready in a cluster that the policy allows. %s", explainIt)
	case !healthy:
		result = serviceRoute.warn("%s has only a last resort: %s", port, list(excluded)).fix("Repair the link to an exporter, or end its drain. %s", explainIt)
	}
	return append([]Result{result}, bounded(servicePods, pods)...)
}

// checkExporterPods goes by the exporter's health record: no cluster sees another's pods.
func checkExporterPods(j judge, port string, c explain.Candidate) []Result {
	name := j.Service.Name
	switch reason := routing.Reason(c.Reason); {
	case reason == routing.ReasonAccessDenied || reason == routing.ReasonForbidden || reason == routing.ReasonWithdrawn:
		return nil
	case !c.HealthKnown || reason == routing.ReasonPathDead || reason == routing.ReasonPartitioned || reason == routing.ReasonRecordTooOld:
		return []Result{servicePods.skip("%s: no current health record has arrived from %s", port, c.Cluster).fix("See the links above, or run this check in %s.", c.Cluster)}
	case c.Ready == 0:
		return []Result{servicePods.warn("%s: %s has no ready pod, of %d", port, c.Cluster, c.Total).
			fix("In %s, check the selector and the pods of the Service: `kubectl --namespace %s describe service %s`.", c.Cluster, name.Namespace, name.Name)}
	case ptr.Deref(c.ErrorsPerMille, 0) >= maxErrorsPerMille:
		return []Result{servicePods.warn("%s: the pods in %s refuse or reset %d%% of connections", port, c.Cluster, *c.ErrorsPerMille/10).
			fix("In %s, check that the pods listen on the target port, and that NetworkPolicies and the firewall between nodes admit the gateways: docs/guide/services.md#allow-the-gateways", c.Cluster)}
	}
	return []Result{servicePods.ok("%s: %d of %d pods are ready in %s", port, c.Ready, c.Total, c.Cluster)}
}
