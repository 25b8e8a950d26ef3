package federation

import "slices"

// MaxUnaccepted bounds the unaccepted policies in a Presence, and the targets of each.
const MaxUnaccepted = 16

// UnacceptedPolicy is a RoutingPolicy whose spec has a mistake, so that its cluster does not publish it.
type UnacceptedPolicy struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Targets are the names of its services. It has none if it selects them by their labels.
	Targets []string `json:"targets,omitempty"`
	// Message is that of its condition Accepted, in at most MaxRefusalText bytes.
	Message string `json:"message"`
}

// MayConcern says whether the policy names a service, or may select it.
func (p UnacceptedPolicy) MayConcern(service ServiceName) bool {
	return p.Namespace == service.Namespace && (len(p.Targets) == 0 || slices.Contains(p.Targets, service.Name))
}
