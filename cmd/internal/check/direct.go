package check

import (
	"slices"
	"strings"

	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// checkDirectConnections warns of connections that are older than a fence, and pass no gateway.
func checkDirectConnections(j judge) (out []Result) {
	for _, derived := range j.Direct {
		var pods []string
		for pod := range strings.SplitSeq(derived.Annotations[boundservice.AnnotationDirect], ",") {
			name, _, _ := strings.Cut(pod, "/")
			pods = append(pods, name)
		}
		otherwise := ""
		if !slices.Contains(pods, "*") {
			otherwise = " The warning ends by itself once these pods are replaced: " + list(pods) + "."
		}
		out = append(out, directConnections.warn("callers that connected to %s/%s before it was bound, or in a fallback or a bypass, may still reach this cluster's pods past the fence, %s",
			derived.Namespace, derived.Labels[mcs.LabelServiceName], pastTheFence).
			fix("No planned promotion leaves this cluster until you %s.%s", boundservice.EndDirect(derived.Namespace, derived.Name), otherwise))
	}
	return bounded(directConnections, out)
}
