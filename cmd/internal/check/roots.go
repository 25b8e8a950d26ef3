package check

import (
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// rootOf names the port at the end of the calls that account for a port's trouble. That is the port itself if none do.
func rootOf(s *explain.Service) string {
	if r := s.Diagnosis.Root; r != nil {
		return r.Service + ":" + federation.ServicePort{Port: r.Port, Protocol: r.Protocol}.PortText()
	}
	return s.Service + ":" + portOf(s)
}

// explainedByRoot says whether the result of a port's root stands for a degraded cluster's too.
func explainedByRoot(s *explain.Service, c *explain.Candidate) bool {
	ofLink := c.Degraded.Symptom == federation.SymptomLoss || c.Degraded.Symptom == federation.SymptomQueueing
	return s.Troubled() && s.Diagnosis.Root != nil && !ofLink
}

// byRoot has one result for the ports that share a root. It has the gravest status that their own results would have, so
// the exit code does not depend on who is seen to call whom.
func byRoot(troubled []*explain.Service) (out []Result) {
	var roots []string
	groups := map[string][]*explain.Service{}
	for _, s := range troubled {
		root := rootOf(s)
		if groups[root] == nil {
			roots = append(roots, root)
		}
		groups[root] = append(groups[root], s)
	}
	for _, root := range roots {
		out = append(out, rootResult(groups[root]))
	}
	return out
}

func rootResult(group []*explain.Service) Result {
	// The root speaks for the group. If only its callers show its trouble, the nearest of them does.
	distance := func(s *explain.Service) int {
		if s.Diagnosis.Root == nil {
			return 0
		}
		return 1 + len(s.Diagnosis.Root.Through)
	}
	slices.SortStableFunc(group, func(a, b *explain.Service) int { return distance(a) - distance(b) })
	result := callsResult(group[0])
	var affected []string
	for _, s := range group {
		result = gravest(result, callsResult(s))
		for i := range s.Candidates {
			if c := &s.Candidates[i]; c.Degraded != nil && explainedByRoot(s, c) {
				result = gravest(result, degradedTarget(*s, *c))
			}
		}
		if s.Service != group[0].Service && !slices.Contains(affected, s.Service) {
			affected = append(affected, s.Service)
		}
	}
	if len(affected) > 0 {
		result.Message = plain(fmt.Sprintf("%s It affects %s.", result.Message, list(affected)))
	}
	return result
}

// gravest is r, with o's status if that is graver. Both are warnings or failures.
func gravest(r, o Result) Result {
	if r.Advisory = r.Advisory && o.Advisory; o.Status == Failed {
		r.Status = Failed
	}
	return r
}
