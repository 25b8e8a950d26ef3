package callgraph

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// route names one cluster's calls to a port.
type route struct {
	port federation.ServicePort
	from federation.ClusterName
}

// pods names a service's pods in one cluster.
type pods struct {
	service federation.ServiceName
	cluster federation.ClusterName
}

// failure is a route whose calls would fail. through are the services behind its port, and before the root.
type failure struct {
	route
	root    federation.ServiceName
	through []string
}

// breaksThrough goes up the calls from each route that would have no eligible endpoints, the shortest ways first.
func (s *scenario) breaksThrough() (out []explain.BreakThrough) {
	queue, failed := s.darkRoutes()
	callers := map[federation.ServicePort][]federation.CallPair{}
	for _, pair := range s.graph.Pairs {
		callers[pair.Port] = append(callers[pair.Port], pair)
	}
	found, visited, served := map[federation.ServiceName]explain.BreakThrough{}, map[pods]bool{}, map[federation.ServiceName]map[federation.ClusterName][]route{}
	for ; len(queue) > 0; queue = queue[1:] {
		f := queue[0]
		for _, pair := range callers[f.port] {
			at := pods{pair.Caller, f.from}
			if visited[at] || pair.Caller == f.root {
				continue
			}
			if visited[at] = true; served[at.service] == nil {
				served[at.service] = s.routesTo(at.service)
			}
			_, seen := s.graph.Rates[pair][at.cluster]
			called := len(served[at.service][at.cluster]) > 0 || seen && sum(s.graph.requests[at.service]) == 0 && !s.gone(at.cluster, at.service)
			if !called {
				continue
			}
			through := f.through
			if f.port.Service != f.root {
				through = append([]string{f.port.Service.String()}, through[:min(len(through), explain.MaxThrough-1)]...)
			}
			if _, known := found[at.service]; !known {
				found[at.service] = explain.BreakThrough{Service: at.service.String(), Root: f.root.String(), Through: through, Cluster: string(at.cluster)}
			}
			for _, r := range served[at.service][at.cluster] {
				if !failed[r] {
					failed[r], queue = true, append(queue, failure{r, f.root, through})
				}
			}
		}
	}
	for _, service := range slices.SortedFunc(maps.Keys(found), federation.ServiceName.Compare) {
		out = append(out, found[service])
	}
	return out
}

func (s *scenario) darkRoutes() (all []failure, set map[route]bool) {
	set = map[route]bool{}
	for _, port := range slices.SortedFunc(maps.Keys(s.changes), federation.ServicePort.Compare) {
		for _, c := range s.members {
			if r := (route{port, c}); s.changes[port][c].Dark {
				all, set[r] = append(all, failure{route: r, root: port.Service}), true
			}
		}
	}
	return all, set
}

// routesTo returns the routes that would lead to a service's pods, by the cluster of those.
func (s *scenario) routesTo(service federation.ServiceName) map[federation.ClusterName][]route {
	out := map[federation.ClusterName][]route{}
	for _, from := range s.members {
		for _, port := range s.ports[service] {
			if s.gone(from, federation.ServiceName{}) {
				break
			}
			if r := s.route(port, from); !r.Dark {
				for to := range r.After {
					out[to] = append(out[to], route{port, from})
				}
			}
		}
	}
	return out
}
