package drill

import (
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// maxCuts is the most injected faults (cuts) that a gateway accepts in one drill order.
const maxCuts = 4096

// failingServices returns the sorted services that a drill makes fail: those that its target exports, minus t.Except.
func failingServices(t federation.DrillTarget, all members, exports map[federation.ServiceName][]federation.Export) []federation.ServiceName {
	return slices.DeleteFunc(slices.SortedFunc(maps.Keys(exports), federation.ServiceName.Compare), func(service federation.ServiceName) bool {
		return !t.Covers(service) || !serves(t, all, exports[service])
	})
}

// badExceptions returns why t.Except is invalid, or "". It rejects unknown names, because a typo would make the drill disrupt the service
// that it should spare. It also rejects a drill that needs more than maxCuts faults.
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

// Spare limits a drill's injected faults (cuts) to the services that are not listed in t.Except.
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
