package upstream

import (
	"cmp"
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Destination is where an egress port leads: a service port or, if Pod is set, one pod's.
type Destination table.PodPort

// IsPod says whether the destination is one named pod.
func (d Destination) IsPod() bool { return d.Pod.Name != "" }

// IsUDP says whether the port's protocol is UDP.
func (d Destination) IsUDP() bool { return d.Port.Protocol == federation.UDP }

// Route looks the destination up in a table.
func (d Destination) Route(t *table.Table) (r table.Route, ok bool) {
	if d.IsPod() {
		r, ok = t.PodRoutes[table.PodPort(d)]
	} else {
		r, ok = t.Routes[d.Port]
	}
	return r, ok
}

// Compare orders services before pods.
func (d Destination) Compare(o Destination) int {
	return cmp.Or(d.Pod.Compare(o.Pod), d.Port.Compare(o.Port))
}

func (d Destination) String() string {
	if d.IsPod() {
		return fmt.Sprintf("pod %s of %s", d.Pod, d.Port)
	}
	return d.Port.String()
}
