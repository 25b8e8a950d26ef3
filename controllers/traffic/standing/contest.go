package standing

import (
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Contest is how a policy stands among the others.
type Contest struct {
	// Winner stands against it: it is equally narrow and older, and gives settings of the Lost services
	// other values. Or it is one of those that are Narrower, which override all its settings for all its
	// services. Nil is none.
	Winner   *federation.Policy
	Lost     []federation.ServiceName
	Narrower bool
	// Settings are those that an equally narrow Winner sets otherwise; none if Winner is another cluster's copy.
	Settings []federation.Setting
	// except are the services for which narrower policies override a setting.
	except []exception
}

type exception struct {
	service federation.ServiceName
	by      *federation.Policy
}

// Among compares p, whose Order is known, with all policies, by Order, the way that routing
// chooses among them. Policies with the same rules have won together.
func Among(policies []*federation.Policy, exports map[federation.ServiceName][]federation.Export, p *federation.Policy) Contest {
	if p.OnlyResidency() {
		return Contest{} // it binds whoever decides
	}
	if p.Scope == federation.ScopeFederation { // what narrower ones override is not worth a list
		i := slices.IndexFunc(policies, func(o *federation.Policy) bool { return o.Scope == p.Scope && o.Order < p.Order })
		if i < 0 || policies[i].SameRules(p.Rules) {
			return Contest{}
		}
		return Contest{Winner: policies[i]}
	}
	var out Contest
	applies := false
	for svc, ruling := range routing.Rulings(p, policies, exports) {
		c := ruling.Contest(p)
		applies = applies || c.Applies
		switch {
		case c.Rival != nil && out.Winner == nil:
			out.Winner, out.Settings, out.Lost = c.Rival, c.Lost, append(out.Lost, svc)
		case c.Rival != nil:
			out.Lost = append(out.Lost, svc)
		case c.Narrower != nil:
			out.except = append(out.except, exception{svc, c.Narrower})
		}
	}
	if out.Winner == nil && !applies && len(out.except) > 0 {
		out.Winner, out.Narrower = out.except[0].by, true
		for _, e := range out.except {
			out.Lost = append(out.Lost, e.service)
		}
	}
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
		parts = append(parts, fmt.Sprintf("%s (%s)", e.service.Name, e.by.ID))
	}
	return "; more specific policies override settings of it for " + federation.Abridge(parts, ", ", shownExceptions)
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
