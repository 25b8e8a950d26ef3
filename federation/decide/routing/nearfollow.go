package routing

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// ReasonFollowing is why calls have left a healthy cluster that is not near the service's dependencies. The cluster keeps its own Reason.
const ReasonFollowing Reason = "Following"

// Reasons that only an Apart has.
const (
	reasonBelowFloor Reason = "BelowFloor"
	reasonNoChoice   Reason = "NoChoice"
	reasonOrdered    Reason = "Ordered"
	reasonReturning  Reason = "Returning"
)

// Apart says why a cluster is not near a service of Rules.Near.
type Apart struct {
	Service federation.ServiceName
	// Cluster is a first choice for Service, and empty if there is none.
	Cluster federation.ClusterName
	// Why is what keeps Service's calls out of the region.
	Why Reason
}

func (a *Apart) equal(o *Apart) bool { return a == o || a != nil && o != nil && *a == *o }

// following is what a port's last decision has made of its dependencies.
type following struct {
	nonLocals []nonLocal
	// behind are the clusters that it has put after nearer ones.
	behind []federation.ClusterName
}

// pulledAt says whether a dependency has just moved to or from a cluster whose share is to change. The dependency has proved
// itself, so the calls wait only for the follower's own pods: until ready.
func (m *motion) pulledAt(was, next *course) (ready time.Duration, pulled bool) {
	if !m.pulled {
		return 0, false
	}
	ready = m.now
	for i := range m.cs {
		if m.goal[i] == m.has[i] {
			continue
		}
		cluster := m.cs[i].Cluster
		pulled = pulled || was.following.nonLocalAt(cluster) != next.following.nonLocalAt(cluster)
		if o := m.ground.near.services[m.port.Service].placedExporter(cluster); o != nil && m.goal[i] > m.has[i] {
			ready = max(ready, o.returned)
		}
	}
	return ready, pulled
}

// nonLocalAt is zero for a cluster that is together with the dependencies.
func (f *following) nonLocalAt(cluster federation.ClusterName) nonLocal {
	if i := slices.IndexFunc(f.nonLocals, func(s nonLocal) bool { return s.cluster == cluster }); i >= 0 {
		return f.nonLocals[i]
	}
	return nonLocal{}
}

// Follows says in a sentence what the policy's list near does to the order; empty without that list.
func (d *Decision) Follows() string {
	if len(d.Near) == 0 {
		return ""
	}
	winner, served := d.Winner()
	list := serviceList(d.Near)
	var behind *Candidate
	for i := range d.Candidates {
		if c := &d.Candidates[i]; c.Behind && c.In && (behind == nil || c.Cluster == d.Consumer) {
			behind = c
		}
	}
	switch {
	case behind != nil:
		return fmt.Sprintf("Kept near %s: %s comes after nearer clusters, because %s.", list, behind.Cluster, behind.sayApart())
	case !served || winner.Apart == nil:
		return fmt.Sprintf("Kept near %s, which changes nothing now.", list)
	case winner.Apart.Why == reasonReturning:
		return fmt.Sprintf("Kept near %s: %s.", list, winner.sayApart())
	}
	return fmt.Sprintf("No healthy cluster is near %s, so the order stays: %s.", list, winner.sayApart())
}

func serviceList(services []federation.ServiceName) string {
	names := make([]string, len(services))
	for i, service := range services {
		names[i] = service.String()
	}
	return strings.Join(names, ", ")
}

// sayNear is the step of a follower's candidate.
func (d *Decision) sayNear(c *Candidate) Step {
	s := Step{Rule: "near", Origin: d.Source(federation.SettingNear), Age: ageless, Value: "calls " + serviceList(d.Near) + " in its own region"}
	switch {
	case c.Behind:
		s.Value, s.Instead = "after nearer clusters: "+c.sayApart(), fmt.Sprintf("%s calls %s in its own region", c.Cluster, c.Apart.Service)
	case c.Apart != nil:
		s.Value = c.sayApart() + "; no healthy cluster is nearer"
	}
	return s
}
