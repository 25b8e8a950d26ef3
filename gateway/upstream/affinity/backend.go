package affinity

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
)

// Backend returns the backend of a rule that a request's session keeps to, or nil if it has no session. Of the backends with a
// weight, that is the first that has set the user a cookie. Without one, the key decides by the weights. A backend without
// a policy for sessions takes that of parent, the port that has the rule.
func Backend(t *table.Table, parent federation.ServicePort, rule *httprule.Rule, h httprule.Header) (chosen *httprule.Backend) {
	ofParent, none := t.Routes[parent].HTTP.Session, federation.HTTPSession{}
	if ofParent == none && !slices.ContainsFunc(rule.Backends, func(b httprule.Backend) bool { return t.Routes[b.Port].HTTP.Session != none }) {
		return nil
	}
	var key uint64
	positions, first := make([]int, len(rule.Backends)), math.MaxInt
	for i := range rule.Backends {
		b := &rule.Backends[i]
		if positions[i] = math.MaxInt; b.Weight == 0 {
			continue
		}
		s := find(cmp.Or(t.Routes[b.Port].HTTP.Session, ofParent), b.Port, h)
		if key = cmp.Or(key, s.Key); s.jar != nil && (s.jar.ofPort().key != 0 || s.jar.plain().key != 0) {
			positions[i] = int(s.jar.ofPort().position)
		}
		first = min(first, positions[i])
	}
	highest, repeats := 0.0, map[federation.ServicePort]int{} // a port may stand twice, with other filters
	for i := 0; key != 0 && i < len(rule.Backends); i++ {
		b := &rule.Backends[i]
		repeats[b.Port]++
		score := rendezvous.OfSession(key).Weighted(string(idOf(b.Port))+strconv.Itoa(repeats[b.Port]), uint64(b.Weight))
		if positions[i] == first && score > highest {
			chosen, highest = b, score
		}
	}
	return chosen
}
