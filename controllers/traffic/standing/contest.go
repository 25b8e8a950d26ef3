package standing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Contest is how a policy stands among the others.
type Contest struct {
	// Winner stands against it: it is equally narrow and older, and decides the Lost services
	// with other rules. Or it is one of those that are Narrower, which decide all of its
	// services. Nil is none.
	Winner   *federation.Policy
	Lost     []federation.ServiceName
	Narrower bool
	// except are services that narrower policies decide, while it decides others.
	except []exception
}

type exception struct {
	service federation.ServiceName
	by      federation.PolicyID
}

// Among compares p, whose Order is known, with all policies, by Order, the way that routing
// chooses among them. Policies with the same rules have won together.
func Among(policies []*federation.Policy, exports map[federation.ServiceName][]federation.Export, p *federation.Policy) Contest {
	if p.OnlyResidency() {
		return Contest{} // it binds whoever decides
	}
	rivals := []*federation.Policy{p}
	for _, o := range policies {
		if o.ID != p.ID && o.ID.Namespace == p.ID.Namespace && (p.Scope != federation.ScopeFederation || o.Scope == p.Scope) {
			rivals = append(rivals, o)
		}
	}
	slices.SortStableFunc(rivals, func(a, b *federation.Policy) int { return cmp.Compare(a.Order, b.Order) })
	if p.Scope == federation.ScopeFederation { // what narrower ones decide is not worth a list
		return against(rivals[0], p)
	}
	return contest(rivals, exports, p)
}

// against is one policy's contest with the oldest of those that speak of the same.
func against(oldest *federation.Policy, p *federation.Policy) Contest {
	if oldest.ID == p.ID || oldest.SameRules(p.Rules) {
		return Contest{}
	}
	return Contest{Winner: oldest}
}

func contest(rivals []*federation.Policy, exports map[federation.ServiceName][]federation.Export, p *federation.Policy) Contest {
	var out Contest
	decides := 0
	for _, svc := range reached(exports, p) {
		switch by := routing.Rule(rivals, svc, exports[svc]).Policy; {
		case by == nil || by.ID == p.ID || by.SameRules(p.Rules):
			decides++
		case by.Scope == p.Scope:
			if out.Winner == nil {
				out.Winner = by
			}
			out.Lost = append(out.Lost, svc)
		default:
			out.except = append(out.except, exception{svc, by.ID})
		}
	}
	if out.Winner == nil && decides == 0 && len(out.except) > 0 {
		first := slices.IndexFunc(rivals, func(r *federation.Policy) bool { return r.ID == out.except[0].by })
		out.Winner, out.Narrower = rivals[first], true
		for _, e := range out.except {
			out.Lost = append(out.Lost, e.service)
		}
	}
	return out
}

// reached are the services that p speaks of, sorted unless it names them.
func reached(exports map[federation.ServiceName][]federation.Export, p *federation.Policy) []federation.ServiceName {
	if p.Scope == federation.ScopeName {
		return p.Targets
	}
	var out []federation.ServiceName
	alone := []*federation.Policy{p}
	for svc, all := range exports {
		if svc.Namespace == p.ID.Namespace && routing.Rule(alone, svc, all).Policy != nil {
			out = append(out, svc)
		}
	}
	slices.SortFunc(out, federation.ServiceName.Compare)
	return out
}

// shownExceptions is how many are named.
const shownExceptions = 5

// Exceptions says what narrower policies decide of a policy that holds; "" is nothing.
func (c Contest) Exceptions() string {
	if len(c.except) == 0 || c.Winner != nil {
		return ""
	}
	var parts []string
	for _, e := range c.except {
		parts = append(parts, fmt.Sprintf("%s (%s)", e.service.Name, e.by))
	}
	return "; more specific policies override it for " + federation.Abridge(parts, ", ", shownExceptions)
}

// maxRules is what the API admits.
const maxRules = 4096

// Rules are rules in words, for status: those that have no field of their own there.
func Rules(r federation.Rules) string {
	r.Regions, r.OnPartition, r.MaxRecordAge = nil, "", 0
	text := strings.Join(r.Words(), "; ")
	if len(text) > maxRules {
		text = text[:maxRules-3] + "..."
	}
	return text
}
