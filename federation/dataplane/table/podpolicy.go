package table

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// PodPolicy says for which answers a gateway ejects a pod whose siblings do better. The zero value is failures and status 429.
type PodPolicy struct {
	Action federation.DegradedAction `json:",omitempty"`
	// An answer also counts as a failure if it takes longer than LatencyP99, or has one of FailureCodes.
	LatencyP99   time.Duration `json:",omitempty"`
	FailureCodes []int         `json:",omitempty"`
}

// Equal says whether two policies differ in nothing.
func (p PodPolicy) Equal(o PodPolicy) bool {
	return p.Action == o.Action && p.LatencyP99 == o.LatencyP99 && slices.Equal(p.FailureCodes, o.FailureCodes)
}
