package reconcile

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// StoreOutage is what a loss does by taking the majority of the built-in store. The zero value is nothing.
type StoreOutage struct {
	// Stopped has, for each service with an active cluster that is left, the loss of that service there.
	Stopped []routing.Loss

	recover string
}

// StoreOutage predicts that for some losses.
func (v *View) StoreOutage(losses []routing.Loss) (out StoreOutage) {
	lost := func(m MemberView) bool {
		return slices.ContainsFunc(losses, func(l routing.Loss) bool {
			return l.Zone == "" && l.Service == (federation.ServiceName{}) && (l.Cluster == m.Name || l.Cluster == "" && l.Region == m.Region)
		})
	}
	if out.recover = v.recoverCommand(lost); out.recover == "" {
		return out
	}
	for _, f := range v.Fencing().fenceStatus() {
		service, _ := federation.ParseServiceName(f.Service) // it was written from one
		if slices.ContainsFunc(v.Members, func(m MemberView) bool { return string(m.Name) == f.Active && !lost(m) }) {
			out.Stopped = append(out.Stopped, routing.Loss{Cluster: federation.ClusterName(f.Active), Service: service})
		}
	}
	return out
}

// Explain gives a port the command that it would wait for. One that has lost its active cluster and has no standby gets none.
func (o StoreOutage) Explain(i *explain.Impact, service federation.ServiceName) {
	switch {
	case slices.ContainsFunc(o.Stopped, func(l routing.Loss) bool { return l.Service == service }):
		i.Recover, i.Promotable = o.recover, nil
	case len(i.Promotable) > 0:
		i.Recover = o.recover
	}
}

// unknownIsSilent is how long a verdict may be Unknown before that counts as silence. It stays so if all peers fall silent at once.
const unknownIsSilent = 5 * time.Second

// Silent says that nothing of a member answers, neither this cluster nor another that it hears.
func (m MemberView) Silent() bool {
	unknown := m.Verdict.Kind == federation.Unknown && m.Verdict.Age > unknownIsSilent
	return (m.Verdict.Kind.Dead() || unknown) && m.Verdict.Reason != liveness.ReasonOthersReachIt && !m.DialsUs && len(m.Via) == 0
}

// recoverCommand returns the command that brings the built-in store back after the loss of some members. It is empty if the
// store would keep its majority, or if no cluster is left that could run one.
func (v *View) recoverCommand(isLost func(MemberView) bool) string {
	var lost, hosts, others []string
	votes := len(v.Voters)
	for _, m := range v.Members {
		switch name := string(m.Name); {
		case isLost(m):
			if lost = append(lost, name); slices.Contains(v.Voters, m.Name) {
				votes--
			}
		case slices.ContainsFunc(m.Gateways, federation.GatewayAddress.OutboundOnly):
			others = append(others, name)
		default:
			hosts = append(hosts, name)
		}
	}
	if len(v.Voters) == 0 || 2*votes > len(v.Voters) || len(hosts) == 0 {
		return ""
	}
	return fmt.Sprintf("causewayctl recover --lost %s --context %s", strings.Join(lost, ","), strings.Join(slices.Concat(hosts, others), " "))
}
