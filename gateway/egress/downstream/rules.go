package downstream

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// ruleSet is the rules of one port as one table has them, ready for use.
type ruleSet struct {
	parent  federation.ServicePort
	source  []httprule.Rule // the table's; not empty
	matcher func() *httprule.Matcher
	ports   func() []federation.ServicePort // of its backends and mirrors
	// mirroring is passed on to the port's next set.
	mirroring *mirrorLoad
	metrics   *telemetry.Routes
	// counters has an entry for the requests that match no rule, and then one for each rule.
	counters []counters
}

// counters holds the series of one rule, so that counting a request looks up no labels. The list is replaced, never changed.
type counters = atomic.Pointer[[]counter]

type counter struct {
	backend *httprule.Backend
	class   int
	prometheus.Counter
}

// madeOf says whether the set, which may be nil, has been made of that very list.
func (set *ruleSet) madeOf(rules []httprule.Rule) bool {
	return set != nil && len(set.source) == len(rules) && &set.source[0] == &rules[0]
}

// count counts a request that has got a status, or 0.
func (d *decision) count(status int) {
	all, class := &d.rules.counters[d.index+1], status/100
	var known []counter
	if p := all.Load(); p != nil {
		known = *p
	}
	for i := range known {
		if c := &known[i]; c.backend == d.backend && c.class == class {
			c.Inc()
			return
		}
	}
	name := ""
	if d.rule != nil {
		name = d.rule.Name
	}
	c := counter{d.backend, class, d.rules.metrics.Requests(d.rules.parent, name, d.port(), status)}
	more := append(slices.Clip(known), c)
	all.Store(&more) // an entry that a concurrent store loses is looked up again
	c.Inc()
}

// ruleSets holds the latest ruleSet of each port.
type ruleSets struct {
	metrics *telemetry.Routes

	mu     sync.Mutex
	byPort map[federation.ServicePort]*ruleSet
}

// of returns the set for a port's rules, which are not empty. The rules are compiled at their first use, outside the lock.
func (all *ruleSets) of(port federation.ServicePort, rules []httprule.Rule) *ruleSet {
	all.mu.Lock()
	defer all.mu.Unlock()
	old := all.byPort[port]
	if old.madeOf(rules) {
		return old
	}
	set := &ruleSet{parent: port, source: rules, metrics: all.metrics, counters: make([]counters, 1+len(rules)), mirroring: new(mirrorLoad),
		matcher: sync.OnceValue(func() *httprule.Matcher { return httprule.NewMatcher(rules) }),
		ports:   sync.OnceValue(func() []federation.ServicePort { return portsOf(rules) })}
	if old != nil {
		if set.mirroring = old.mirroring; httprule.Equal(old.source, rules) {
			set.matcher = old.matcher
		}
	}
	if all.byPort == nil {
		all.byPort = map[federation.ServicePort]*ruleSet{}
	}
	all.byPort[port] = set
	return set
}

// Prune forgets the rules that the table in force no longer has, and their series.
func (srv *Server) Prune() {
	all := &srv.rules
	all.mu.Lock()
	defer all.mu.Unlock()
	t := srv.deps.Table() // under the lock: no set of a later table has a series yet
	maps.DeleteFunc(all.byPort, func(port federation.ServicePort, _ *ruleSet) bool { return len(t.Routes[port].HTTPRules) == 0 })
	all.metrics.Prune(t)
}

// CallerNeeded says whether an access rule needs the identity of a route's clients: its own, or one of a backend or mirror.
func (srv *Server) CallerNeeded(t *table.Table, route *table.Route) bool {
	if t.CallerNeeded(route) {
		return true
	}
	return len(route.HTTPRules) > 0 && slices.ContainsFunc(srv.rules.of(route.Port, route.HTTPRules).ports(), func(port federation.ServicePort) bool {
		backend, imported := t.Routes[port]
		return imported && t.CallerNeeded(&backend)
	})
}

// portsOf lists the ports of all backends and mirrors, each once.
func portsOf(rules []httprule.Rule) []federation.ServicePort {
	ports := map[federation.ServicePort]struct{}{}
	addMirrors := func(f *httprule.Filters) {
		for _, m := range f.Mirrors {
			ports[m.Port] = struct{}{}
		}
	}
	for i := range rules {
		addMirrors(&rules[i].Filters)
		for j := range rules[i].Backends {
			b := &rules[i].Backends[j]
			ports[b.Port] = struct{}{}
			addMirrors(&b.Filters)
		}
	}
	return slices.Collect(maps.Keys(ports))
}
