package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// explainRequestText says what each port does with a request, and then explains the imports that get it.
func explainRequestText(w io.Writer, request explain.Request, services []explain.Service, explainPorts func(io.Writer, []explain.Service)) {
	for i, s := range services {
		if i > 0 {
			say(w, "")
		}
		subject := fmt.Sprintf("%s %s to %s:%s from %s", request.Method, request.Path, s.Service, portText(s.Port, s.Protocol), s.From)
		result, decisions := s.Request, s.Request.Decisions
		switch {
		case result.Matched != nil:
			say(w, "%s matches %s: %s", subject, result.Matched.Name, result.Matched.Match)
		case result.Status != 0:
			say(w, "%s matches no rule", subject)
		default:
			say(w, "%s stays with that import: the port has no HTTPRoute or GRPCRoute", subject)
			decisions = []explain.Service{s}
		}
		if result.Status != 0 {
			say(w, "The gateway answers with status %d: %s", result.Status, result.Detail)
		} else if result.Matched != nil {
			say(w, "It goes to %s", actionText(result.Matched))
		}
		if result.Matched != nil {
			invalidBackendsText(w, result.Matched)
		}
		if len(decisions) > 0 {
			say(w, "")
			explainPorts(w, decisions)
		}
	}
}

// explainRulesText lists a port's rules, if it has any.
func explainRulesText(w io.Writer, s explain.Service) {
	if len(s.HTTPRules) == 0 {
		return
	}
	say(w, "Routes pick an import for each request, by the first rule that matches. All else here is about this import alone: see --method, --path and --header")
	for i := range s.HTTPRules {
		rule := &s.HTTPRules[i]
		say(w, "  %s\t%s\t-> %s", rule.Name, rule.Match, actionText(rule))
	}
}

func actionText(rule *explain.HTTPRule) string {
	switch {
	case rule.Invalid != "":
		return "status 500: " + rule.Invalid
	case rule.Redirect != 0:
		return fmt.Sprintf("a redirect with status %d", rule.Redirect)
	}
	text := cmp.Or(sharesText(rule.Backends), "status 500: no backend has a weight")
	if mirrors := sharesText(rule.Mirrors); mirrors != "" {
		text += ", with copies to " + mirrors
	}
	return text
}

func sharesText(backends []explain.HTTPBackend) string {
	var parts []string
	for _, b := range backends {
		name := b.Backend
		if b.Invalid != "" {
			name = "status 500"
		}
		switch b.Share {
		case 0:
		case 1:
			parts = append(parts, name)
		default:
			parts = append(parts, fmt.Sprintf("%s (%.1f%%)", name, 100*b.Share))
		}
	}
	return strings.Join(parts, " and ")
}

func invalidBackendsText(w io.Writer, rule *explain.HTTPRule) {
	for _, b := range rule.Backends {
		if b.Invalid != "" && b.Share > 0 {
			say(w, "Invalid backend: %s", b.Invalid)
		}
	}
}
