package regret

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/degraded"
)

// This is the adapter for the rule of release 0.4.0, which knows no classes, statuses or pooling.

func kindOf(q *request, _ bool) degraded.Kind { return degraded.Kind{Client: q.client, Path: q.path} }

func outcomeOf(status int) degraded.Outcome {
	if status >= 500 {
		return degraded.Failed
	}
	return degraded.Served
}

type operator struct{}

func (operator) relay(time.Duration, []gateway) {}
