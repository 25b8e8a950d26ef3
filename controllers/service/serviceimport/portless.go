package serviceimport

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
)

// portlessClusters are those with a pod that has no port, and to which gateways therefore cannot lead.
func portlessClusters(pods []importedPod) []string {
	var clusters []string
	for _, p := range pods {
		if len(p.ports) == 0 {
			clusters = append(clusters, string(p.id.Cluster))
		}
	}
	slices.Sort(clusters)
	return slices.Compact(clusters)
}

// tellPortless writes the condition ServiceSupported. Ready does not show these pods while another cluster's have ports.
func tellPortless(i *mcs.ServiceImport, o outcome) {
	if o.direct || len(o.portless) == 0 {
		meta.RemoveStatusCondition(&i.Status.Conditions, api.ConditionServiceSupported)
		return
	}
	condition.False(&i.Status.Conditions, api.ConditionServiceSupported, api.ReasonUnreachableEndpoints,
		fmt.Sprintf("pods of %s have no port, so gateways cannot reach them and they have no DNS name here: add the TCP ports that they listen on to the Service there",
			strings.Join(o.portless, ", ")), i.Generation)
}
