package rolloutclient

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// Policy is a RoutingPolicy as it was read.
type Policy struct{ api.RoutingPolicy }

// Summary has the fields of status.rollout. Its JSON always has all of them.
type Summary struct {
	Phase   string `json:"phase"`
	Wave    int32  `json:"wave"`
	Waves   int32  `json:"waves"`
	Updated int32  `json:"updated"`
	Total   int32  `json:"total"`
	// Generation is the newest version, From the one in force where that has not arrived; 0 is
	// none.
	Generation int64  `json:"generation"`
	From       int64  `json:"from"`
	Reason     string `json:"reason"`
	Message    string `json:"message"`
}

// Summary returns the state of the rollout. Without waves it has only Generation and Message.
func (p *Policy) Summary() Summary {
	s := p.rollout()
	if s.Phase == "" {
		s.Generation = p.newest()
		s.Message, _, _ = p.progress()
	}
	return Summary{Phase: s.Phase, Wave: s.Wave, Waves: s.Waves, Updated: s.Updated, Total: s.Total,
		Generation: s.Generation, From: s.From, Reason: s.Reason, Message: s.Message}
}

// Note marks a generation of the history as the newest, or as the target of an undo.
func (p *Policy) Note(generation int64) string {
	var out []string
	if generation == p.newest() {
		out = append(out, "newest")
	}
	if p.undoTarget() == fmt.Sprint(generation) {
		out = append(out, "undo target")
	}
	return strings.Join(out, ", ")
}

// OtherRules describes a version's rules other than its regions, or returns "" for the defaults.
func OtherRules(v api.PolicyVersion) string {
	var out []string
	if v.OnPartition != "" && v.OnPartition != string(api.PartitionDemote) {
		out = append(out, "onPartition: "+v.OnPartition)
	}
	if v.MaxRecordAge != nil {
		out = append(out, fmt.Sprintf("maxRecordAge: %s", v.MaxRecordAge.Duration))
	}
	if v.Rules != "" {
		out = append(out, v.Rules)
	}
	return strings.Join(out, "; ")
}

// describe describes all rules of a version.
func describe(v api.PolicyVersion) string {
	if len(v.Regions) == 0 {
		return cmp.Or(OtherRules(v), "the default rules")
	}
	return strings.TrimSuffix("regions "+strings.Join(v.Regions, ", ")+"; "+OtherRules(v), "; ")
}

// rollout returns status.rollout, which is empty for a policy without spec.rollout.
func (p *Policy) rollout() api.RolloutStatus {
	if p.Status.Rollout == nil {
		return api.RolloutStatus{}
	}
	return *p.Status.Rollout
}

// newest returns the generation of the newest version; 0 is none.
func (p *Policy) newest() int64 {
	if g := p.rollout().Generation; g != 0 || len(p.Status.History) == 0 {
		return g
	}
	return p.Status.History[0].Generation
}

// undoTarget returns the generation that an undo asks for, as the annotation "<from>/<to>" has it,
// or "". The annotation expires when the object's generation is no longer <from>.
func (p *Policy) undoTarget() string {
	from, to, ok := strings.Cut(p.Annotations[api.AnnotationRolloutUndo], "/")
	if !ok || from != fmt.Sprint(p.Generation) {
		return ""
	}
	return to
}

func (p *Policy) inForce(generation string) bool {
	return slices.ContainsFunc(p.Status.History, func(v api.PolicyVersion) bool { return v.InForce && fmt.Sprint(v.Generation) == generation })
}

// observed reports whether the status describes the current spec.
func (p *Policy) observed() bool { return p.Status.ObservedGeneration >= p.Generation }

// rolloutIsOutdated reports whether status.rollout still describes the previous version.
func (p *Policy) rolloutIsOutdated() bool {
	return len(p.Status.History) > 0 && p.Status.History[0].Generation != p.rollout().Generation
}

// falseCondition returns the condition of that type if it is False, or nil.
func (p *Policy) falseCondition(conditionType string) *metav1.Condition {
	if c := meta.FindStatusCondition(p.Status.Conditions, conditionType); c != nil && c.Status == metav1.ConditionFalse {
		return c
	}
	return nil
}

// obstacle returns why the policy is not published, or "" if no cause is known.
func (p *Policy) obstacle() string {
	if c := cmp.Or(p.falseCondition(api.ConditionPublished), p.falseCondition(api.ConditionAccepted)); c != nil {
		return c.Message
	}
	return ""
}

// withDetail appends detail to text, if there is any.
func withDetail(text, detail string) string {
	if detail == "" {
		return text
	}
	return text + ": " + detail
}
