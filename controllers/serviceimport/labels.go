package serviceimport

import "github.com/causeway-mesh/causeway/internal/tenantlabels"

// WithLabels has imports, and their Services and EndpointSlices, get the labels of a setting.
func (c *Controller) WithLabels(labels *tenantlabels.Setting) *Controller {
	c.labels = labels
	return c
}
