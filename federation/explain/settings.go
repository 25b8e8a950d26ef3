package explain

import (
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Setting is one setting in force for a service, or one of its residency rules.
type Setting struct {
	// Name is as in a RoutingPolicy's spec.reset, or "residency".
	Name string `json:"name"`
	// Value is in words.
	Value string `json:"value"`
	// Policy is the one that it comes from, as origin:namespace/name.
	Policy string `json:"policy"`
}

// settingsOf leaves out the settings that no policy sets.
func settingsOf(ruling routing.Ruling) (out []Setting) {
	for s := range federation.Settings() {
		if p := ruling.From(s); p != nil {
			out = append(out, Setting{string(s), p.Describe(s), p.ID.String()})
		}
	}
	for _, r := range ruling.Residencies {
		out = append(out, Setting{"residency", strings.Join(r.Words(), "; "), r.Policy.String()})
	}
	return out
}
