package federation

import (
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// WithDNS has c write the condition DNSReady, and returns c. result returns nil while there is none, and
// a condition without a status where DNS is not watched.
func (c *Controller) WithDNS(result func() *metav1.Condition) *Controller {
	c.dnsResult = result
	return c
}

// dns writes the condition DNSReady. It is no part of Ready, for which `causewayctl init` waits before it forwards the zone.
func (c *Controller) dns(f *api.MeshFederation) {
	if c.dnsResult == nil {
		return
	}
	switch result := c.dnsResult(); {
	case result == nil: // the last leader's result stays
	case result.Status == "":
		meta.RemoveStatusCondition(&f.Status.Conditions, api.ConditionDNSReady)
	default:
		findingOf(result).write(f, api.ConditionDNSReady)
	}
}
