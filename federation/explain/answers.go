package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Answers is what this cluster's callers have got in the last table.UseWindow, after retries.
type Answers struct {
	Calls uint32 `json:"calls"`
	// Failed includes those without a status, and failures that gRPC reports under status 200.
	Failed uint32 `json:"failed"`
	// Denied were refused by access rules. They are not among Failed.
	Denied uint32 `json:"denied,omitempty"`
	// Statuses counts the HTTP responses by their class, such as "2xx".
	Statuses map[string]uint32 `json:"statuses,omitempty"`
	// Own5xx is the part of the 5xx that no pod has sent: the gateway has, in the place of an answer.
	Own5xx uint32 `json:"own5xx,omitempty"`
	// FailedBy counts Failed by who has made them: "pod", "link", "rule", "gateway", "caller" or "unknown". Those of
	// the caller are among Left too.
	FailedBy map[string]uint32 `json:"failedBy,omitempty"`
	// Left counts the callers that have left before an answer, after 100 ms or more. They may be long polls.
	Left uint32 `json:"left,omitempty"`
	// FailedTries counts the tries that have failed, whether their calls were retried or not.
	FailedTries uint32 `json:"failedTries,omitempty"`
}

// AnswersOf returns nil if there were no calls.
func AnswersOf(s table.RequestStats) *Answers {
	left, tries := s.Left(), s.Split.Tries.Total()
	if s.Count+left+tries == 0 {
		return nil
	}
	a := &Answers{Calls: s.Count, Failed: s.Failed, Denied: s.Denied, Own5xx: s.Outcomes.Own5xx, Statuses: map[string]uint32{}, FailedBy: failedBy(&s), Left: left, FailedTries: tries}
	for i, n := range s.Statuses {
		if n > 0 {
			a.Statuses[fmt.Sprintf("%dxx", i+2)] = n
		}
	}
	return a
}

var sourceNames = [len(table.Failures{})]string{
	table.SourceUnknown: "unknown", table.SourcePod: "pod", table.SourceLink: "link", table.SourceRule: "rule",
	table.SourceGateway: "gateway", table.SourcePeer: "gateway", table.SourceCaller: "caller",
}

func failedBy(s *table.RequestStats) map[string]uint32 {
	if s.Failed == 0 {
		return nil
	}
	out := map[string]uint32{}
	for source, n := range s.FailedBy() {
		if n > 0 {
			out[sourceNames[source]] += n
		}
	}
	return out
}

// String is such as "2xx 60.0%, 5xx 40.0%; 40.0% of 200 failed (pod: 80); 3 callers left before an answer".
func (a Answers) String() string {
	var parts []string
	if a.Calls > 0 {
		parts = append(parts, a.ended())
	}
	if a.Left > 0 {
		parts = append(parts, Plural(int(a.Left), "caller", "callers")+" left before an answer")
	}
	if retried := int(a.FailedTries) - int(a.Failed); retried > 0 {
		parts = append(parts, Plural(retried, "failed attempt was", "failed attempts were")+" retried")
	}
	return strings.Join(parts, "; ")
}

func (a Answers) ended() string {
	percent := func(n uint32) float64 { return 100 * float64(n) / float64(max(a.Calls, 1)) }
	var classes []string
	for _, class := range slices.Sorted(maps.Keys(a.Statuses)) {
		n := a.Statuses[class]
		if class == "5xx" {
			n -= min(a.Own5xx, n)
		}
		if n > 0 {
			classes = append(classes, fmt.Sprintf("%s %.1f%%", class, percent(n)))
		}
	}
	if a.Own5xx > 0 {
		classes = append(classes, fmt.Sprintf("the gateway's own 5xx %.1f%%", percent(a.Own5xx)))
	}
	text := strings.TrimPrefix(fmt.Sprintf("%s; %.1f%% of %d failed", strings.Join(classes, ", "), percent(a.Failed-min(a.FailedBy["caller"], a.Failed)), a.Calls), "; ")
	var by []string
	for _, source := range slices.Sorted(maps.Keys(a.FailedBy)) {
		if source != "caller" {
			by = append(by, fmt.Sprintf("%s: %d", source, a.FailedBy[source]))
		}
	}
	if len(by) > 0 {
		text += " (" + strings.Join(by, ", ") + ")"
	}
	if a.Denied > 0 {
		text += fmt.Sprintf("; %.1f%% denied by an AccessPolicy", percent(a.Denied))
	}
	return text
}

// AddAnswers gives services and their candidates what callers have got from them.
func AddAnswers(services []Service, requests table.Requests) {
	type key struct {
		service  string
		port     uint16
		protocol federation.Protocol
	}
	called := make(map[key]federation.ServicePort, len(requests))
	for port := range requests {
		called[key{port.Service.String(), port.Port, port.Protocol}] = port
	}
	for i := range services {
		s := &services[i]
		targets := requests[called[key{s.Service, s.Port, s.Protocol}]]
		var all table.RequestStats
		for cluster := range targets {
			all = all.Plus(targets[cluster])
		}
		s.Answers = AnswersOf(all)
		for j := range s.Candidates {
			s.Candidates[j].Answers = AnswersOf(targets[federation.ClusterName(s.Candidates[j].Cluster)])
		}
	}
}

// Late is the recent responses that began after the policy's latencyP99.
type Late struct {
	Share   float64 `json:"share"`
	LimitMS float64 `json:"limitMs"`
	// Counted says that they burn the error budget.
	Counted bool `json:"counted"`
}

func (l Late) String() string {
	text := fmt.Sprintf("%.1f%% of recent responses took longer than latencyP99 (%gms)", 100*l.Share, l.LimitMS)
	if !l.Counted {
		text += "; objectives.latencyOf: Response counts them in the error budget"
	}
	return text
}

// Burn is how many times as fast as a service's objectives allow its callers use up the error budget.
type Burn struct {
	Last5m float64 `json:"last5m"`
	Last1h float64 `json:"last1h"`
}

func (b Burn) String() string {
	return fmt.Sprintf("%s times as fast as the objectives allow over 5 minutes, and %s times over an hour", factor(b.Last5m), factor(b.Last1h))
}

// factor has a decimal only where that matters.
func factor(times float64) string {
	if times < 10 {
		return fmt.Sprintf("%.1f", times)
	}
	return fmt.Sprintf("%.0f", times)
}
