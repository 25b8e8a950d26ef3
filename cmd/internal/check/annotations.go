package check

import (
	"fmt"
	"strings"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// NearMiss is an annotation or a label that looks like Causeway's, and has no effect where it is.
type NearMiss struct {
	// Resource is plural, as "services". Object is namespace/name, or a name.
	Resource, Object string
	// Field is "annotation" or "label".
	Field, Key string
	// Known are the names that have an effect in that field of the resource.
	Known []string
}

func checkAnnotations(j judge) (out []Result) {
	for _, m := range j.NearMisses.Value {
		known := "no " + m.Field
		if len(m.Known) > 0 {
			known = fmt.Sprintf("the %ss %s/ followed by: %s", m.Field, api.GroupName, strings.Join(m.Known, ", "))
		}
		out = append(out, annotations.warn("%s %s: the %s %s has no effect", m.Resource, m.Object, m.Field, m.Key).
			fix("Correct, move or remove it. On %s, Causeway reads %s. See docs/reference/crds.md#annotations-and-labels", m.Resource, known))
	}
	if more := len(out) - maxListed; more > 0 {
		out = append(out[:maxListed], annotations.warn("and %d more", more).fix("Correct those above, and run the check again."))
	}
	if j.NearMisses.Err != nil {
		out = append(out, annotations.unread(j.NearMisses.Err))
	}
	return out
}
