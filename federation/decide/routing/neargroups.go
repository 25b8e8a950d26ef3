package routing

import (
	"iter"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// nearGroup is one service, or all services of a cycle in the lists Rules.Near.
type nearGroup struct {
	// members and needs are sorted. needs are the members' dependencies outside the group.
	members, needs []federation.ServiceName
	// followed says that another group needs a member.
	followed bool
}

func (g *nearGroup) equal(o *nearGroup) bool {
	return g.followed == o.followed && slices.Equal(g.members, o.members) && slices.Equal(g.needs, o.needs)
}

// nearGroups returns the groups of the imported followers and of all that they depend on, each after its dependencies.
func nearGroups(in *Inputs, book *rulebook) []*nearGroup {
	search := groupSearch{
		needs:  func(s federation.ServiceName) []federation.ServiceName { return dependenciesOf(s, in.Exports[s], book) },
		visits: map[federation.ServiceName]*visit{},
	}
	for port := range in.Egress {
		if search.visits[port.Service] == nil && len(search.needs(port.Service)) > 0 {
			search.visit(port.Service)
		}
	}
	return search.groups
}

// dependenciesOf is empty for a service that gateways choose no cluster for.
func dependenciesOf(service federation.ServiceName, exports []federation.Export, book *rulebook) []federation.ServiceName {
	if len(exports) == 0 || federation.HeadlessService(exports) {
		return nil
	}
	return without(book.rule(service, exports).Rules().Near, service)
}

// groupSearch is Tarjan's search for strongly connected components.
type groupSearch struct {
	needs  func(federation.ServiceName) []federation.ServiceName
	visits map[federation.ServiceName]*visit
	stack  []federation.ServiceName
	groups []*nearGroup
}

type visit struct {
	index, lowLink int
	needs          []federation.ServiceName
	group          *nearGroup // nil while the service is on the stack
}

func (s *groupSearch) visit(service federation.ServiceName) {
	v, depth := &visit{index: len(s.visits), lowLink: len(s.visits), needs: s.needs(service)}, len(s.stack)
	s.visits[service], s.stack = v, append(s.stack, service)
	for _, need := range v.needs {
		if s.visits[need] == nil {
			s.visit(need)
		}
		if other := s.visits[need]; other.group == nil {
			v.lowLink = min(v.lowLink, other.lowLink)
		}
	}
	if v.lowLink == v.index {
		s.addGroup(slices.SortedFunc(slices.Values(s.stack[depth:]), federation.ServiceName.Compare))
		s.stack = s.stack[:depth]
	}
}

func (s *groupSearch) addGroup(members []federation.ServiceName) {
	group := &nearGroup{members: members}
	for _, member := range members {
		s.visits[member].group = group
	}
	for _, member := range members {
		for _, need := range s.visits[member].needs {
			if other := s.visits[need].group; other != group {
				group.needs, other.followed = append(group.needs, need), true
			}
		}
	}
	slices.SortFunc(group.needs, federation.ServiceName.Compare)
	group.needs, s.groups = slices.Compact(group.needs), append(s.groups, group)
}

// Followers returns the exported services, other than the given ones, that some version of a policy keeps near one of them,
// directly or through others.
func Followers(services iter.Seq[federation.ServiceName], policies []*federation.Policy, exports map[federation.ServiceName][]federation.Export) (out []federation.ServiceName) {
	followers := FollowerGraph{}
	for _, p := range policies {
		for i := -1; i < len(p.History); i++ {
			version := &p.PolicyVersion
			if i >= 0 {
				version = &p.History[i]
			}
			if len(version.Near) == 0 {
				continue
			}
			reached := reachedBy(&federation.Policy{ID: p.ID, PolicyVersion: *version}, exports)
			for _, dependency := range version.Near {
				followers[dependency] = append(followers[dependency], reached...)
			}
		}
	}
	return followers.Of(services)
}

// FollowerGraph has for each dependency the services that are kept near it.
type FollowerGraph map[federation.ServiceName][]federation.ServiceName

// NewFollowerGraph is the graph of the lists near that are in force under policies, which are sorted by Order.
func NewFollowerGraph(policies []*federation.Policy, exports map[federation.ServiceName][]federation.Export) FollowerGraph {
	graph := FollowerGraph{}
	if !slices.ContainsFunc(policies, func(p *federation.Policy) bool { return len(p.Near) > 0 }) {
		return graph
	}
	book := (*rulebook)(nil).of(policies)
	for service := range exports {
		for _, dependency := range dependenciesOf(service, exports[service], book) {
			graph[dependency] = append(graph[dependency], service)
		}
	}
	return graph
}

// Of returns the services, other than the given ones, that follow one of them, directly or through others.
func (g FollowerGraph) Of(services iter.Seq[federation.ServiceName]) (out []federation.ServiceName) {
	if len(g) == 0 {
		return nil
	}
	queue, seen := slices.Collect(services), map[federation.ServiceName]bool{}
	for _, service := range queue {
		seen[service] = true
	}
	for i := 0; i < len(queue); i++ {
		for _, follower := range g[queue[i]] {
			if !seen[follower] {
				seen[follower], queue, out = true, append(queue, follower), append(out, follower)
			}
		}
	}
	return out
}

// reachedBy are the exported services that a policy speaks of.
func reachedBy(p *federation.Policy, exports map[federation.ServiceName][]federation.Export) (out []federation.ServiceName) {
	services := slices.Values(p.Targets)
	if p.Scope != federation.ScopeName {
		services = maps.Keys(exports)
	}
	for service := range services {
		if all := exports[service]; len(all) > 0 && reaches(p, service, all[:1], has) {
			out = append(out, service)
		}
	}
	return out
}

// addDependencies copies the exports of all that a service is kept near, directly or through others.
func addDependencies(to map[federation.ServiceName][]federation.Export, service federation.ServiceName, in *Inputs, book *rulebook) {
	for _, need := range dependenciesOf(service, in.Exports[service], book) {
		if _, has := to[need]; !has {
			to[need] = in.Exports[need]
			addDependencies(to, need, in, book)
		}
	}
}
