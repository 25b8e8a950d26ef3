package explain

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Step is one rule's part in the decision on a candidate.
type Step struct {
	Rule    string `json:"rule"`
	Outcome string `json:"outcome"` // passed, degraded, last resort, out
	Value   string `json:"value"`
	Origin  string `json:"origin"`
	// AgeMS is how old the value is; null is what does not grow old.
	AgeMS *int64 `json:"ageMs"`
	// Instead is what would have to change for another outcome.
	Instead string `json:"instead,omitempty"`
}

// Explained converts decisions with every step of every candidate, sorted by port.
func Explained(decisions []routing.Decision) []Service {
	out := []Service{}
	for _, d := range decisions {
		s := service(d)
		s.Settings = settingsOf(d.Ruling)
		for i, c := range d.Candidates {
			s.Candidates[i].Steps = each(d.Steps(c), step)
		}
		out = append(out, s)
	}
	slices.SortFunc(out, func(a, b Service) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
	})
	return out
}

func step(s routing.Step) Step {
	out := Step{Rule: s.Rule, Outcome: s.Outcome.String(), Value: s.Value, Origin: s.Origin, Instead: s.Instead}
	if s.Age >= 0 {
		ms := s.Age.Milliseconds()
		out.AgeMS = &ms
	}
	return out
}
