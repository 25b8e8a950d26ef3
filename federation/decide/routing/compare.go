package routing

import "github.com/causeway-mesh/causeway/federation"

// compare decides anew what the inputs themselves show to be touched by a change since was,
// whose policies were in book: imports that come and go, services with other exports, and those
// for which other policies hold than before, or the same ones ask for something else.
func (r *Router) compare(was *Inputs, book *rulebook) {
	if !federation.SameMap(was.Egress, r.in.Egress) {
		for port := range was.Egress {
			if _, stays := r.in.Egress[port]; !stays {
				r.forget(port)
			}
		}
		for port, e := range r.in.Egress {
			if before, had := was.Egress[port]; !had || before != e {
				r.decide(port)
			}
		}
	}
	if !federation.SameMap(was.Exports, r.in.Exports) {
		for svc, ports := range r.imports {
			if !sameList(was.Exports[svc], r.in.Exports[svc]) {
				r.decideAll(ports)
			}
		}
	}
	if !federation.SameMap(was.Holds, r.in.Holds) {
		for svc, ports := range r.imports {
			if !sameList(was.Holds[svc], r.in.Holds[svc]) {
				r.decideAll(ports)
			}
		}
	}
	if book != r.state.book {
		r.compareRulings(book)
	}
}

// compareRulings looks at the services that a policy speaks of which only one of two books has.
func (r *Router) compareRulings(was *rulebook) {
	looked := map[federation.ServiceName]bool{}
	look := func(svc federation.ServiceName) {
		ports := r.imports[svc]
		if len(ports) == 0 || looked[svc] {
			return
		}
		looked[svc] = true
		exports := r.in.Exports[svc]
		if !was.rule(svc, exports).same(r.state.book.rule(svc, exports)) {
			r.decideAll(ports)
		}
	}
	for _, p := range changes(was.policies, r.state.book.policies) {
		if p.Scope != federation.ScopeName {
			for svc := range r.imports {
				look(svc)
			}
			return
		}
		for _, svc := range p.Targets {
			look(svc)
		}
	}
}

func (r *Router) decideAll(ports []federation.ServicePort) {
	for _, port := range ports {
		r.decide(port)
	}
}

func byService(egress map[federation.ServicePort]EgressPort) map[federation.ServiceName][]federation.ServicePort {
	out := make(map[federation.ServiceName][]federation.ServicePort, len(egress))
	for port := range egress {
		out[port.Service] = append(out[port.Service], port)
	}
	return out
}

// sameList says whether two lists are one.
func sameList[T any](a, b []T) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}
