package routing

import (
	"cmp"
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

// follow puts the candidates that are near the service's dependencies before the others, if one of them may take connections.
// It returns when the dependencies will be back at the cluster that would otherwise be first; 0 is not soon.
func (w *weighing) follow(d *Decision, was, next *course) (returns time.Duration) {
	w.pulled, w.torn, w.followRamp = false, nil, 0
	f := w.ground.near.services[w.port.Service]
	if f == nil || len(d.Near) == 0 {
		return 0
	}
	next.following.nonLocals = f.nonLocals
	w.pulled = !was.adopted && !slices.Equal(f.nonLocals, was.following.nonLocals)
	if len(f.nonLocals) == 0 {
		return 0
	}
	localityAt := func(cluster federation.ClusterName) (t locality) {
		if o := f.placedExporter(cluster); o != nil {
			t = o.locality
		}
		return t
	}
	w.narrow(d.Candidates)
	best, usual := apart, federation.ClusterName("")
	someWork := slices.ContainsFunc(d.Candidates, func(c Candidate) bool { return w.takes(&c) && c.Rank().Works() })
	for i := range d.Candidates {
		// A policy may leave a failing cluster its rank. Nearness must not bring more calls there.
		if c := &d.Candidates[i]; w.takes(c) && (!someWork || c.Rank().Works()) {
			best, usual = min(best, localityAt(c.Cluster).closeness), cmp.Or(usual, c.Cluster)
		}
	}
	if t := localityAt(usual); t.closeness > best {
		returns = t.back
	}
	for i := range w.exporters {
		x := &w.exporters[i]
		t := localityAt(x.export.Cluster)
		if t.closeness <= best {
			continue
		}
		x.place.apart, next.following.behind = t.closeness-best, append(next.following.behind, x.export.Cluster)
		if was.share(x.export.Cluster) == 0 {
			continue
		}
		if w.followRamp = shortest(w.followRamp, t.ramp); t.abrupt && w.pulled && was.cause.policy == d.Policy && was.cause.generation == next.cause.generation {
			w.torn = append(w.torn, x.export.Cluster)
		}
	}
	if len(next.following.behind) > 0 {
		slices.Sort(next.following.behind)
		w.sortExporters()
		d.Candidates, next.worse = w.candidates(), nil
		w.degrade(d.Candidates, was, next)
	}
	for i := range d.Candidates {
		c := &d.Candidates[i]
		_, c.Behind = slices.BinarySearch(next.following.behind, c.Cluster)
		if t := localityAt(c.Cluster); t.closeness != together {
			c.Apart = new(t.cause)
		}
	}
	return returns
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
			ready = max(ready, o.begins)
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

// sayApart is a clause that says why the candidate is not near.
func (c *Candidate) sayApart() string {
	a, here := c.Apart, cmp.Or(string(c.Region), c.name())
	switch a.Why {
	case reasonNoChoice:
		return fmt.Sprintf("no cluster exports %s to %s", a.Service, c.Cluster)
	case reasonReturning:
		return fmt.Sprintf("the calls to %s are not yet back in %s", a.Service, here)
	case ReasonNotActive:
		return fmt.Sprintf("%s is the active cluster of %s", a.Cluster, a.Service)
	case ReasonFollowing:
		return fmt.Sprintf("%s follows its own dependencies out of %s", a.Service, here)
	case reasonOrdered:
		return fmt.Sprintf("the policy of %s sends its calls from %s to %s", a.Service, c.Cluster, a.Cluster)
	}
	return fmt.Sprintf("%s %s %s", a.Service, cmp.Or(map[Reason]string{
		ReasonNoReadyEndpoints: "has no ready pod in", ReasonDrained: "is drained in", ReasonHeld: "waits for a manual failback to",
		ReasonDegraded: "fails its health check in", ReasonPathDead: "has lost its cluster in", ReasonForbidden: "is kept by a residency rule out of",
		ReasonAwaitingPolicy: "waits for a policy in",
		ReasonAccessDenied:   "denies this caller in", ReasonUnlisted: "is kept by its policy out of", reasonBelowFloor: "has fewer ready pods than spill.floor in",
	}[a.Why], "is not exported in"), here)
}

// sayNear is the step of a follower's candidate.
func (d *Decision) sayNear(c *Candidate) Step {
	s := Step{Rule: "near", Origin: d.Rule, Age: ageless, Value: "calls " + serviceList(d.Near) + " in its own region"}
	switch {
	case c.Behind:
		s.Value, s.Instead = "after nearer clusters: "+c.sayApart(), fmt.Sprintf("%s calls %s in its own region", c.Cluster, c.Apart.Service)
	case c.Apart != nil:
		s.Value = c.sayApart() + "; no healthy cluster is nearer"
	}
	return s
}
