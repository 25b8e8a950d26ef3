package main

import (
	"io"
	"strings"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// explainDeniedText says why a port is not imported. The other routing rules do not matter then.
func explainDeniedText(w io.Writer, s explain.Service) {
	say(w, "%s:%s is not imported in %s: AccessDenied", s.Service, portText(s.Port, s.Protocol), s.From)
	for _, c := range s.Candidates {
		c.Steps = c.Steps[:min(1, len(c.Steps))]
		stepsText(w, c)
	}
}

func inheritedAccessText(w io.Writer, all []explain.InheritedAccess) {
	for _, one := range all {
		if len(one.Kept) > 0 {
			say(w, "%s enforces the access rules of %s, kept as %s", one.Cluster, strings.Join(one.RulesOf, ", "), strings.Join(one.Kept, ", "))
			continue
		}
		say(w, "%s has no AccessPolicy for the service, and enforces those of %s", one.Cluster, strings.Join(one.RulesOf, ", "))
	}
}

func planDenialsText(w io.Writer, port string, denials []explain.PlanDenial) {
	for _, d := range denials {
		result := "not routed there"
		if d.NoImport {
			result = "not imported"
		}
		say(w, "  %s  from %s:  the access rules of %s allow no caller: %s", port, d.Cluster, strings.Join(d.Exporters, ", "), result)
	}
}
