package diagnosis

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// chains follows the calls from each port whose pods are at fault to the dependency that accounts for it.
type chains struct {
	in     *Input
	drills map[string]*drillState
	pairs  map[federation.ServiceName][]*pair
	// suspects are the ports that have had calls, and callers their symptoms by service.
	suspects map[federation.ServicePort]*suspect
	callers  map[federation.ServiceName]symptoms
	// waiting counts the calls that hang at the pods of this cluster, and so are in no port's counts.
	waiting map[federation.ServiceName]float64
	// ports has one imported port of each service; nil until a step needs it.
	ports map[federation.ServiceName]federation.ServicePort
}

// suspect is what is known of a port before its calls are followed.
type suspect struct {
	port *port
	own  Analysis
	// heaviest is the finding behind own, and here the heaviest on the pods of this cluster. Each is zero without one.
	heaviest, here finding
	symptoms       symptoms
	blames         []blame
}

// verdict is a port's analysis once its calls have been followed. forOwner is what its namespace may learn.
type verdict struct {
	analysis, forOwner Analysis
	at                 time.Duration
	// root is the port that is blamed, and home the cluster that has usually served its caller.
	root federation.ServicePort
	home federation.ClusterName
}

func newChains(t *Tracker, in *Input) *chains {
	return &chains{in: in, drills: t.drills, pairs: t.observePairs(in), suspects: map[federation.ServicePort]*suspect{}, callers: map[federation.ServiceName]symptoms{}}
}

// add notes an examined port, whose symptoms were read before its baseline learned.
func (c *chains) add(e *examination, own Analysis, s symptoms) {
	one := &suspect{port: e.port, own: own, symptoms: s}
	if len(e.findings) > 0 {
		one.heaviest = slices.MaxFunc(e.findings, heavier)
	}
	for _, f := range e.findings {
		if f.cluster == e.in.Self && f.cause.OfPods() && !f.direct() && (one.here.cause == "" || heavier(f, one.here) > 0) {
			one.here = f
		}
	}
	port := e.decision.Port
	c.suspects[port], c.callers[port.Service] = one, c.callers[port.Service].plus(s)
}

// follow replaces the diagnoses that a dependency accounts for, and then lets the pairs learn.
func (c *chains) follow(out *Report) {
	c.shareLoad()
	c.countWaiting()
	troubled := map[federation.ServiceName]bool{}
	for port, s := range c.suspects {
		troubled[port.Service] = troubled[port.Service] || s.here.cause != ""
		if s.symptoms.local = c.callers[port.Service].local; s.followable() {
			if s.blames = blames(c.pairs[port.Service], &s.here, s.symptoms); s.blames == nil && s.here.cause == explain.CausePodsHang {
				s.blames = c.waitsFor(port.Service)
			}
		}
	}
	for port, s := range c.suspects {
		switch {
		case c.displaced(port, s):
			v := s.port.verdict
			out.Ports[port], out.ForOwners[port] = c.afterMove(s, v, &v.analysis), c.afterMove(s, v, &v.forOwner)
			troubled[port.Service] = true // its few calls to the dependency must not become the baseline
		case s.own.Cause.OfPods() && s.own.Drill == "" && !s.heaviest.direct():
			v := c.verdict(port, s, out)
			out.Ports[port], out.ForOwners[port] = v.analysis, v.forOwner
		case candidateOf(new(c.in.Decisions[port]), c.in.Self).Degraded.IsZero() && s.port.verdict != nil && c.in.Now-s.port.verdict.at > trialsWithin:
			s.port.verdict = nil // a later move has a cause of its own
		}
	}
	c.mentionDependencies(out)
	for service, pairs := range c.pairs {
		caller := c.callers[service]
		for _, p := range pairs {
			// Without tries nothing shows what the caller tolerates.
			if !troubled[service] && c.waiting[service] == 0 && (caller.tries > 0 || !decided(out.Of(p.name.Port).Cause)) {
				caller.local = max(caller.local, minLocal)
				p.learn(caller)
			}
		}
	}
}

// minLocal keeps a division by a caller's local part finite.
const minLocal = 1e-3

// shareLoad finds which part of each caller's requests has come from this cluster.
func (c *chains) shareLoad() {
	remote := map[federation.ServiceName]float64{}
	for _, g := range c.in.Gateways {
		for port, use := range g.Uses {
			remote[port.Service] += float64(use.Ended)
		}
	}
	for service, s := range c.callers {
		s.local = max(minLocal, s.tries/max(1, s.tries+remote[service]))
		c.callers[service] = s
	}
}

func (c *chains) countWaiting() {
	c.waiting = map[federation.ServiceName]float64{}
	for _, pairs := range c.pairs {
		for _, p := range pairs {
			if p.usualCluster == c.in.Self {
				c.waiting[p.name.Port.Service] += p.waiting()
			}
		}
	}
}

// waitsFor returns the dependencies at which the calls wait that hang at a service.
func (c *chains) waitsFor(service federation.ServiceName) (out []blame) {
	for _, p := range c.pairs[service] {
		if own := c.waiting[service]; own > 0 && 2*p.waiting() >= own {
			out = append(out, blame{p, byWaiting, p.waiting() / own})
		}
	}
	return out
}

// blamesOf are the dependencies that account for the trouble that a caller has with a port.
func (c *chains) blamesOf(b blame) []blame {
	if s := c.suspects[b.name.Port]; s != nil && len(s.blames) > 0 {
		return s.blames
	}
	if b.evidence == byWaiting {
		return c.waitsFor(b.name.Port.Service)
	}
	return nil
}

func decided(c explain.Cause) bool { return c != explain.CauseNone && c != explain.CauseUndecided }

// followable says whether the pods of this cluster stand for the port's trouble. Retries carry failures on, so the
// heaviest finding may be on another cluster, and the pods here must then have failed about as many tries.
func (s *suspect) followable() bool {
	if s.here.cause == "" || !s.own.Cause.OfPods() || s.own.Drill != "" || s.heaviest.direct() {
		return false
	}
	if s.heaviest.cluster == s.here.cluster {
		return true
	}
	bad := max(s.symptoms.failed, s.symptoms.unanswered)
	if s.heaviest.impact == slower {
		return 2*s.here.added >= s.heaviest.added || 2*bad >= s.symptoms.tries
	}
	return 2*bad >= float64(s.heaviest.calls) || 2*bad >= s.symptoms.tries
}

// path returns the calls that lead from one of some blames to a port for which no dependency accounts. It is nil if all
// lead into a cycle.
func (c *chains) path(from []blame, visited map[federation.ServicePort]bool) []blame {
	for _, b := range from {
		next := b.name.Port
		if visited[next] {
			continue
		}
		visited[next] = true
		further := c.blamesOf(b)
		if len(further) == 0 {
			return []blame{b}
		}
		if rest := c.path(further, visited); rest != nil {
			return append([]blame{b}, rest...)
		}
	}
	return nil
}

// displaced says whether a port's calls have left this cluster because of a dependency that has left its own, and is still away.
// The pods here then get too few calls to show the dependency again, and only the earlier verdict knows of it.
func (c *chains) displaced(port federation.ServicePort, s *suspect) bool {
	v, own := s.port.verdict, &s.own
	if v == nil || v.home == "" || len(s.blames) > 0 || own.Drill != "" || s.heaviest.direct() {
		return false
	}
	onlyHere := own.Cause == explain.CauseNone || own.Cluster == c.in.Self && (own.Cause.OfPods() || own.Cause == explain.CauseUndecided)
	here := candidateOf(new(c.in.Decisions[port]), c.in.Self)
	root, imported := c.in.Decisions[v.root]
	return onlyHere && here.Degraded.Moved > 0 && here.Degraded.Symptom != federation.SymptomCheck && imported && candidateOf(&root, v.home).Share == 0
}

// verdict follows the calls of a port whose pods are at fault.
func (c *chains) verdict(port federation.ServicePort, s *suspect, out *Report) verdict {
	// Once its calls have moved away, a cluster gets a try only now and then. A verdict lasts until the next one.
	if last := s.port.verdict; last != nil && s.here.cause != "" && s.symptoms.tries == 0 && c.in.Now-last.at <= trialsWithin {
		v := *last
		v.analysis.Failing, v.analysis.Splits = s.own.Failing, s.own.Splits
		return v
	}
	s.port.verdict = nil
	if len(s.blames) == 0 {
		d := c.unblamed(port)
		return verdict{analysis: d, forOwner: d}
	}
	visited := map[federation.ServicePort]bool{port: true}
	path := c.path(s.blames, visited)
	if path == nil {
		d := inCycle(port, s)
		v := verdict{analysis: d, forOwner: d}
		for other := range visited {
			if other.Service.Namespace != port.Service.Namespace { // the cycle tells of that namespace's calls
				v.forOwner = s.own
			}
		}
		return v
	}
	root := path[len(path)-1].name.Port
	rootAnalysis := out.Of(root)
	if c.suspects[root] != nil {
		rootAnalysis = c.unblamed(root)
	}
	v := verdict{analysis: c.blamed(port, path, &rootAnalysis), at: c.in.Now, root: root, home: path[len(path)-1].usualCluster}
	v.forOwner = v.analysis
	if i := slices.IndexFunc(path, func(b blame) bool { return b.name.Port.Service.Namespace != port.Service.Namespace }); i >= 0 {
		v.forOwner = c.blamed(port, path[:i+1], nil)
	}
	s.port.verdict = &v
	return v
}

// mentionDependencies is for the services whose pods here get no call from this cluster's gateways, as behind an ingress
// controller. Nothing shows whether their callers suffer, so a troubled dependency is named, and not blamed.
func (c *chains) mentionDependencies(out *Report) {
	mentions := map[federation.ServiceName]*pair{}
	worst := map[federation.ServiceName]Analysis{}
	for service, pairs := range c.pairs {
		for _, p := range pairs {
			d, was := out.Of(p.name.Port), worst[service]
			if c.callers[service].tries == 0 && p.seen == c.in.Now && decided(d.Cause) && d.Summary().Graver(new(was.Summary())) {
				mentions[service], worst[service] = p, d
			}
		}
	}
	if len(mentions) == 0 {
		return
	}
	for port := range c.in.Decisions {
		if p, d := mentions[port.Service], out.Of(port); p != nil && d.Cause == explain.CauseNone {
			out.ForOwners[port], d.Steps = d, worst[port.Service].Steps
			d.addFacts(troubledDependency{dependencyFacts{port.Service.Namespace, p.name.Port.Service, worst[port.Service].Facts}, c.in.Self})
			out.Ports[port] = d
		}
	}
}
