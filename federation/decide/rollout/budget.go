package rollout

import (
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// spare says whether the next wave waits because callers of a service lose too many calls
// already, wherever they are and whatever the cause; it gives what to write, once. What
// holds stays. The end of the last wave adds no risk and waits for nothing.
func (c change) spare(r federation.Rollout) (*federation.Rollout, bool) {
	if r.Wave >= c.last() {
		return nil, false
	}
	var where []string
	for spot := range c.in.Burning {
		if slices.Contains(c.services(), spot.Service) {
			where = append(where, fmt.Sprintf("%s in %s", spot.Service, spot.Cluster))
		}
	}
	switch {
	case len(where) == 0:
		return nil, false
	case r.Reason == ReasonBudget:
		return nil, true
	}
	slices.Sort(where)
	r.Reason = ReasonBudget
	r.Message = fmt.Sprintf("wave %d waits: the error budget burns too fast for %s", r.Wave+2, some(where))
	return &r, true
}
