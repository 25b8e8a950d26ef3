package policy

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// resetOf returns the settings that a policy keeps at their defaults: those that it lists, and those whose default it spells
// out in a way that rules cannot tell from an absent field. rules are the spec's, still without Reset.
func resetOf(policy *api.RoutingPolicy, rules *federation.Rules) (out []federation.Setting, err error) {
	spec := &policy.Spec
	annotated := strings.FieldsFunc(policy.Annotations[api.AnnotationReset], func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	for _, name := range slices.Concat(spec.Reset, annotated) {
		switch s := federation.Setting(name); {
		case !s.Known():
			known := slices.Collect(federation.Settings())
			err = fmt.Errorf("reset names %.64q, which is no setting: use one of %s", name, federation.Abridge(known, ", ", len(known)))
		case !rules.Sets(s):
			rules.Take(s, &federation.Rules{}) // without its Demote, Rules.KeepImplicit leaves the reset alone
			out = append(out, s)
		case slices.Contains(spec.Reset, name): // a value in the spec overrides the annotation
			err = fmt.Errorf("spec.reset names %s, which the policy also sets: remove one of the two", s)
		}
	}
	for s, written := range map[federation.Setting]bool{
		federation.SettingOnPartition:  spec.OnPartition != "",
		federation.SettingFailback:     spec.Failback != nil,
		federation.SettingFailureCodes: spec.FailureCodes != nil,
		federation.SettingReads:        spec.HTTP != nil && spec.HTTP.Reads != nil,
	} {
		if written && !rules.Sets(s) {
			out = append(out, s)
		}
	}
	slices.Sort(out)
	return slices.Compact(out), err
}

// writeReset is the inverse of resetOf.
func writeReset(spec *api.RoutingPolicySpec, rules *federation.Rules) {
	if spec.OnPartition == api.PartitionDemote {
		spec.OnPartition = ""
	}
	for _, s := range rules.Reset {
		spec.Reset = append(spec.Reset, string(s))
	}
}

// asPublishedBy reads a copy as the author of a published policy does, so that the two can be compared.
func asPublishedBy(own federation.PolicyVersion, published *federation.Policy) federation.PolicyVersion {
	own.KeepImplicit(&published.Rules)
	return own
}
