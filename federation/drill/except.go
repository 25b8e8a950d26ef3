package drill

import (
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// maxCuts is how many cuts a gateway takes in one order.
const maxCuts = 4096

// failingServices are those that a target exports and does not except, by name.
func failingServices(t federation.DrillTarget, all members, exports map[federation.ServiceName][]federation.Export) []federation.ServiceName {
	return slices.DeleteFunc(slices.SortedFunc(maps.Keys(exports), federation.ServiceName.Compare), func(service federation.ServiceName) bool {
		return !t.Covers(service) || !serves(t, all, exports[service])
	})
}

// badExceptions refuses a misspelled exception, which would let the service fail that it is meant to spare.
func badExceptions(t federation.DrillTarget, all members, exports map[federation.ServiceName][]federation.Export) string {
	if t.Except == "" {
		return ""
	}
	for _, name := range t.Except.Names() {
		if service, err := federation.ParseServiceName(name); err != nil || len(exports[service]) == 0 {
			return fmt.Sprintf("target.except names %.130q, which no cluster exports: correct the name, or remove it", name)
		}
	}
	if n := len(failingServices(t, all, exports)); n*(len(all)-1) > maxCuts {
		return fmt.Sprintf("with target.except, %d services would fail for %d other members, and the product may be %d at most: drill single services", n, len(all)-1, maxCuts)
	}
	return ""
}

// Spare narrows the cuts of an order to the services that its target does not except.
func Spare(cuts []federation.Cut, t federation.DrillTarget, all map[federation.ClusterName]federation.Member, exports map[federation.ServiceName][]federation.Export) (out []federation.Cut) {
	if t.Except == "" {
		return cuts
	}
	for _, service := range failingServices(t, all, exports) {
		for _, cut := range cuts {
			cut.Service = service
			out = append(out, cut)
		}
	}
	return out[:min(len(out), maxCuts)]
}
