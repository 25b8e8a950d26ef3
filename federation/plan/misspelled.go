package plan

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// maxTypo is how many adjacent characters may differ between a name and the one that is suggested for it.
const maxTypo = 3

func (a atlas) misspelled(drains []federation.Drain) (out []string) {
	for _, d := range drains {
		for _, name := range append(d.Except.Names(), d.Service.String()) {
			if service, err := federation.ParseServiceName(name); err == nil && len(a.Inputs.Exports[service]) == 0 {
				out = append(out, "no cluster exports "+name+a.suggestion(service))
			}
		}
	}
	return out
}

// suggestion names the exported service that is nearest to a name, or that has it in another namespace.
func (a atlas) suggestion(wanted federation.ServiceName) (text string) {
	nearest := maxTypo + 1
	for _, service := range slices.SortedFunc(maps.Keys(a.Inputs.Exports), federation.ServiceName.Compare) {
		n := differing(wanted.String(), service.String())
		if service.Name == wanted.Name {
			n = min(n, maxTypo)
		}
		if n < nearest {
			nearest, text = n, " (did you mean "+service.String()+"?)"
		}
	}
	return text
}

// differing is the length of what remains of two texts without their common beginning and end.
func differing(a, b string) int {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return max(len(a), len(b))
}
