package diagnosis

import (
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Policies is what is wrong with the federation's policies.
type Policies struct {
	// Unaccepted are by namespace.
	Unaccepted map[string][]Unaccepted
	// Unplaced says which places of a residency rule have no cluster, and LeaseFaults why an active cluster has no lease.
	Unplaced, LeaseFaults map[federation.PolicyID]string
}

// Unaccepted is a policy that a member has not published. Text names it, and says why.
type Unaccepted struct {
	federation.UnacceptedPolicy
	Text string
}

// Mistake is State.PolicyMistake for a port. A place without a cluster counts only where its rule forbids an exporter.
func (p *Policies) Mistake(d *routing.Decision) string {
	for _, u := range p.Unaccepted[d.Port.Service.Namespace] {
		if u.MayConcern(d.Port.Service) {
			return u.Text
		}
	}
	for i := 0; len(p.Unplaced) > 0 && i < len(d.Candidates); i++ {
		if c := &d.Candidates[i]; c.Forbidden != "" && p.Unplaced[c.ForbiddenBy] != "" {
			return fmt.Sprintf("policy %s forbids %s, and may be mistaken: %s", c.ForbiddenBy, c.Cluster, p.Unplaced[c.ForbiddenBy])
		}
	}
	return ""
}
