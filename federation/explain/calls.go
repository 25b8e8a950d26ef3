package explain

import (
	"fmt"
	"strings"
)

// MaxCallFindings bounds each list of a prediction or a status that rests on observed calls.
const MaxCallFindings = 256

// Pair is the calls of one exported service's pods to one port, in the last 10 s.
type Pair struct {
	// Caller is "namespace/name", or empty for all other clients. Port is as "80" or "53/UDP".
	Caller  string `json:"caller"`
	Service string `json:"service"`
	Port    string `json:"port"`
	// PerSecond is the rate in the answering cluster, and ElsewherePerSecond the sum that other members have told.
	PerSecond          float64 `json:"perSecond"`
	ElsewherePerSecond float64 `json:"elsewherePerSecond,omitempty"`
	// The rest is of the answering cluster's calls. Failing is the part that has failed or got no answer, 0 to 1.
	Failing float64 `json:"failing,omitempty"`
	MeanMS  float64 `json:"meanMs,omitempty"`
	// Open counts the requests and connections that are under way.
	Open uint32 `json:"open,omitempty"`
	// CrossRegion is the part that goes to other regions, 0 to 1, and Regions are those, by name.
	CrossRegion float64  `json:"crossRegion,omitempty"`
	Regions     []string `json:"regions,omitempty"`
}

// Figures is such as "20.0 a second, 66 ms each, 0 % fail, 100 % go to us-west".
func (p Pair) Figures() string {
	var parts []string
	switch {
	case p.PerSecond > 0:
		parts = append(parts, fmt.Sprintf("%.1f a second, %s each, %.0f %% fail", p.PerSecond, MillisText(p.MeanMS), 100*p.Failing))
	case p.Open > 0:
		parts = append(parts, fmt.Sprintf("%d open", p.Open))
	default:
		parts = append(parts, "none here in the last 10 s")
	}
	if p.CrossRegion > 0 {
		parts = append(parts, fmt.Sprintf("%.0f %% go to %s", 100*p.CrossRegion, strings.Join(p.Regions, ", ")))
	}
	if p.ElsewherePerSecond > 0 {
		parts = append(parts, fmt.Sprintf("%.1f a second in other clusters", p.ElsewherePerSecond))
	}
	return strings.Join(parts, ", ")
}

// CallEffects is what a loss or a change would do to services that are seen to call each other. It decides no verdict.
type CallEffects struct {
	// BreaksThrough are the services that would keep their pods and lose a dependency, by name.
	BreaksThrough []BreakThrough `json:"breaksThrough,omitempty"`
	// PulledApart are the pairs whose calls would cross regions, the one with most added time first.
	PulledApart []PulledApart `json:"pulledApart,omitempty"`
	// Residency are the gaps of the services whose rules change.
	Residency []ResidencyGap `json:"residency,omitempty"`
	// Omitted counts the findings beyond MaxCallFindings. Partial says that some member has told only its busiest pairs,
	// or that there were too many routes to follow.
	Omitted int  `json:"omitted,omitempty"`
	Partial bool `json:"partial,omitempty"`
}

// BreakThrough is a service that would break because one that it calls would have no eligible endpoints.
type BreakThrough struct {
	Service string `json:"service"`
	// Root is the service without endpoints, and Through are at most MaxThrough between the two, in the order of the calls.
	Root    string   `json:"root"`
	Through []string `json:"through,omitempty"`
	// Cluster is one in which Service would get calls that it cannot serve.
	Cluster string `json:"cluster"`
}

func (b BreakThrough) String() string {
	way := strings.Join(append(append([]string{b.Service}, b.Through...), b.Root), " → ")
	return fmt.Sprintf("%s would break too, through %s, which its pods in %s depend on (%s)", b.Service, b.Root, b.Cluster, way)
}

// PulledApart is a pair whose calls would take longer, because more of them would cross regions.
type PulledApart struct {
	Caller  string `json:"caller"`
	Service string `json:"service"`
	// From and To are the regions of the two, where most time is added.
	From string `json:"from"`
	To   string `json:"to"`
	// AddedMS is the time that the average call gains; 0 if the distance is not measured.
	AddedMS float64 `json:"addedMs"`
	// PerRequest is the number of calls for each request that the caller gets; 0 is unknown.
	PerRequest float64 `json:"perRequest,omitempty"`
	// Declared says that the caller's policy lists the service in near, and that the caller would still not follow it.
	Declared bool `json:"declared,omitempty"`
}

func (p PulledApart) String() string {
	text := fmt.Sprintf("%s in %s would call %s in %s", p.Caller, p.From, p.Service, p.To)
	if p.Declared {
		text += ", in spite of its spec.near"
	}
	switch {
	case p.AddedMS == 0:
		return text + ": the added time is unknown"
	case p.PerRequest >= 1.5:
		return fmt.Sprintf("%s: %s more for each call, %.0f times a request, so up to %s", text, MillisText(p.AddedMS), p.PerRequest, MillisText(p.AddedMS*p.PerRequest))
	}
	return fmt.Sprintf("%s: %s more for each round trip", text, MillisText(p.AddedMS))
}

// ResidencyGap is a service with a residency rule that calls one which may be served outside its places.
type ResidencyGap struct {
	Caller  string `json:"caller"`
	Service string `json:"service"`
	// Clusters are at most MaxThrough of those outside, by name.
	Clusters []string `json:"clusters"`
}

func (g ResidencyGap) String() string {
	return fmt.Sprintf("%s has a residency rule, and calls %s, which may be served in %s, outside that rule", g.Caller, g.Service, strings.Join(g.Clusters, ", "))
}
