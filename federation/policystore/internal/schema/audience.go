package schema

import "github.com/causeway-mesh/causeway/federation"

// accessValue is the part of an export that comes from its access rules. Every field is always
// written: encodeValue keeps the old value of one that is left out.
type accessValue struct {
	Audience *audienceValue `json:"audience"`
	// HiddenPods take the place of "pods" in some stored values. They are written as null.
	HiddenPods []podSetValue `json:"hiddenPods"`
}

type audienceValue struct {
	Restricted   bool                     `json:"restricted,omitempty"`
	Clusters     []federation.ClusterName `json:"clusters,omitempty"`
	NeedsCallers bool                     `json:"needsCallers,omitempty"`
	Guarded      bool                     `json:"guarded,omitempty"`
	HidePods     bool                     `json:"hidePods,omitempty"`
	Shares       bool                     `json:"shares,omitempty"`
	RulesOf      []federation.ClusterName `json:"rulesOf,omitempty"`
	Isolated     bool                     `json:"isolated,omitempty"`
}

// readAudience puts hidden pods back, and so must precede the reading of the pods. A stored export may have
// both kinds, and its hidden pods are then stale.
func (v *exportValue) readAudience() *federation.Audience {
	if len(v.Pods) == 0 {
		v.Pods = v.HiddenPods
	}
	return (*federation.Audience)(v.Audience)
}
