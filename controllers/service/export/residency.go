package export

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// maxPlaces bounds a list, as in the residency of a RoutingPolicy.
const maxPlaces = 16

// residency reads where an export's annotations let the service's bytes go, and says for people
// what is wrong with them. One that cannot be read, or whose name is mistyped, may have been
// meant to forbid any place, so that it closes the service; what held before may be too loose.
func residency(annotations map[string]string, view *reconcile.View) (r federation.Residency, faults []string) {
	for _, key := range slices.Sorted(maps.Keys(annotations)) {
		name, ours := strings.CutPrefix(key, api.GroupName+"/")
		if !ours || !strings.HasPrefix(name, "allowed-") && !strings.HasPrefix(name, "denied-") {
			continue
		}
		text, known := annotations[key], false
		switch key {
		case api.AnnotationAllowedRegions:
			r.AllowedRegions, known = places[federation.Region](text)
		case api.AnnotationDeniedRegions:
			r.DeniedRegions, known = places[federation.Region](text)
		case api.AnnotationAllowedJurisdictions:
			r.AllowedJurisdictions, known = places[federation.Jurisdiction](text)
		case api.AnnotationDeniedJurisdictions:
			r.DeniedJurisdictions, known = places[federation.Jurisdiction](text)
		}
		if !known {
			faults = append(faults, fmt.Sprintf("annotation %s: %q cannot be read, and no cluster may call the service until it can: allowed-regions, denied-regions, "+
				"allowed-jurisdictions and denied-jurisdictions take 1 to %d names with commas between them", key, shorten(text), maxPlaces))
		}
	}
	if len(faults) > 0 {
		return federation.ClosedResidency(), faults
	}
	if unplaced := r.UnknownPlaces(view.Locations, view.Registered()); view.Configured && unplaced != "" {
		faults = append(faults, unplaced)
	}
	return r, faults
}

// places reads a list of regions or jurisdictions.
func places[T ~string](text string) (out []T, ok bool) {
	for at := range strings.SplitSeq(text, ",") {
		at = strings.TrimSpace(at)
		if at == "" || len(validation.IsValidLabelValue(at)) > 0 || len(out) == maxPlaces {
			return nil, false
		}
		out = append(out, T(at))
	}
	return out, true
}

// hasLabelsOnly says whether a stored export has copies of labels. They have been shared as copies of rules, and go with its next write.
func hasLabelsOnly(export *federation.Export) bool {
	return slices.ContainsFunc(export.Kept, func(c federation.ResidencyCopy) bool { return c.LabelsOnly() })
}
