package table

import (
	"maps"
	"slices"
)

// Unattended returns the table for a gateway that has no operator, and so does not learn of new pods. Each port's ServiceAddress
// then serves where its endpoints fail. Access rules and fences apply as before, because the gateway judges a call before it dials.
func (t *Table) Unattended() *Table {
	out := *t
	out.Served = maps.Clone(t.Served)
	for port, s := range t.Served {
		if s.ServiceAddress != "" {
			s.Drained = slices.Sorted(slices.Values(append(slices.Clone(s.Drained), s.ServiceAddress)))
			out.Served[port] = s
		}
	}
	return &out
}
