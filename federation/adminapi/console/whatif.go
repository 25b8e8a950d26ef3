package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// maxWhatIfRows bounds each table of a prediction.
const maxWhatIfRows = 100

// whatIf is the answer to POST /api/whatif/{region}: the simulation of `causewayctl simulate`, ready to be drawn.
type whatIf struct {
	Headline string `json:"headline"`
	Tone     tone   `json:"tone"`
	// Caveats are sentences on what the prediction cannot know.
	Caveats []string `json:"caveats"`
	// Total counts the affected ports, and Outcomes counts them by outcome. Ports are the worst of them.
	Total     int                `json:"total"`
	Outcomes  []outcomeCount     `json:"outcomes"`
	Takeovers []explain.Takeover `json:"takeovers"`
	Ports     []predictedPort    `json:"ports"`
	Calls     []predictedCall    `json:"calls"`
}

type outcomeCount struct {
	Label label `json:"label"`
	Count int   `json:"count"`
}

type predictedPort struct {
	Service string `json:"service"`
	Port    string `json:"port"`
	Label   label  `json:"label"`
	Why     string `json:"why"`
	Next    string `json:"next"`
	Standby string `json:"standby"`
	// Capacity says whether the standbys have enough, and Load by how much. Both are absent without a standby.
	Capacity *label `json:"capacity,omitempty"`
	Load     string `json:"load,omitempty"`
	// Drill is the label of Proof. Both are absent if no drill has tested the port.
	Drill      *label         `json:"drill,omitempty"`
	Proof      *explain.Proof `json:"proof,omitempty"`
	HTTPRoutes []string       `json:"httpRoutes,omitempty"`
}

// predictedCall is a service that suffers through one that it calls.
type predictedCall struct {
	Service string `json:"service"`
	Label   label  `json:"label"`
	Why     string `json:"why"`
}

func (c *Console) serveWhatIf(w http.ResponseWriter, r *http.Request) {
	s, err := c.deps.API.SimulateRegion(r.Context(), federation.Region(r.PathValue("region")))
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	writeJSON(w, whatIfOf(&s))
}

func outcomeLabel(o explain.LossOutcome) label { return label{o.Tone(), o.Label()} }

func whatIfOf(s *explain.Simulation) whatIf {
	out := whatIf{Headline: s.Headline, Tone: s.Tone, Total: len(s.Services), Takeovers: first(s.Takeovers, overviewServices), Calls: predictedCalls(s.Calls)}
	slices.SortStableFunc(s.Services, func(a, b explain.Impact) int { return cmp.Compare(b.Outcome.Gravity(), a.Outcome.Gravity()) })
	unknown, untested := 0, 0
	for n := range s.Services {
		i := &s.Services[n]
		if n == 0 || i.Outcome != s.Services[n-1].Outcome {
			out.Outcomes = append(out.Outcomes, outcomeCount{Label: outcomeLabel(i.Outcome)})
		}
		out.Outcomes[len(out.Outcomes)-1].Count++
		if n < maxWhatIfRows {
			out.Ports = append(out.Ports, predictedPortOf(i))
		}
		if i.Headroom == explain.HeadroomUnknown {
			unknown++
		}
		if !i.Proof.Proves() {
			untested++
		}
	}
	out.Caveats = []string{}
	if unknown > 0 {
		out.Caveats = append(out.Caveats, fmt.Sprintf("For %s, the standby's capacity is unknown.", explain.Plural(unknown, "service port", "service ports")))
	}
	if untested > 0 {
		out.Caveats = append(out.Caveats, fmt.Sprintf("For %s, no drill has confirmed that the failover works.", explain.Plural(untested, "service port", "service ports")))
	}
	return out
}

func predictedPortOf(i *explain.Impact) predictedPort {
	p := predictedPort{
		Service: i.Service, Port: federation.ServicePort{Port: i.Port, Protocol: i.Protocol}.PortText(), Label: outcomeLabel(i.Outcome),
		Why: i.Why, Next: i.Next, Standby: cmp.Or(i.StandbyText(), "None"), Drill: proofLabel(i.Proof), Proof: i.Proof, HTTPRoutes: i.HTTPRoutes,
	}
	var peak, perPod float64
	for _, t := range i.Targets {
		if perPod = max(perPod, t.PerPod); t.WithUsers != nil {
			peak = max(peak, *t.WithUsers)
		}
	}
	switch i.Headroom {
	case "":
	case explain.HeadroomUnknown:
		if p.Capacity = (&label{toneNone, "Unknown"}); perPod > 0 {
			p.Load = fmt.Sprintf("%.1f× the load of today's busiest pod", perPod)
		}
	case explain.HeadroomEnough:
		p.Capacity = &label{toneGood, "Enough"}
	default:
		p.Capacity = &label{toneWarn, "Too little"}
	}
	if p.Capacity != nil && i.Headroom != explain.HeadroomUnknown && peak > 0 {
		p.Load = federation.WholePercent(peak) + " used"
	}
	return p
}

func proofLabel(p *explain.Proof) *label {
	switch {
	case p == nil:
		return nil
	case !p.Passed:
		return &label{toneBad, "Failed"}
	case p.Old:
		return &label{toneNone, "Passed, with earlier pods"}
	case p.Proves():
		return &label{toneGood, "Passed: " + string(p.Evidence)}
	}
	return &label{toneNone, "Passed: " + string(p.Evidence)}
}

func predictedCalls(e *explain.CallEffects) []predictedCall {
	var out []predictedCall
	if e != nil {
		for _, b := range e.BreaksThrough {
			out = append(out, predictedCall{b.Service, outcomeLabel(explain.LossDependency), strings.Join(slices.Concat([]string{b.Service}, b.Through, []string{b.Root}), " → ")})
		}
		for _, p := range e.PulledApart {
			out = append(out, predictedCall{p.Caller, label{toneWarn, "Calls cross regions"}, p.String()})
		}
	}
	return first(out, maxWhatIfRows)
}
