package diagnosis

import (
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
)

const (
	// longBody is the least time of a call beyond the beginning of its answer that a sentence mentions.
	longBody = 200 * time.Millisecond
	// minTail is the least number of calls of which a tenth is more than one slow call.
	minTail = 20
)

// unjudgedText follows "No cause found, but": it is what the search for a cause has left out. It may be empty.
func (e *examination) unjudgedText(cluster federation.ClusterName) string {
	switch stats := e.requests[cluster]; {
	case stats.Split.Pod.Total() > 0:
		return longResponsesText(&stats)
	case e.decision.Port.Protocol == federation.UDP:
		return "on a UDP port gateways count flows, and cannot see the errors inside them."
	case !federation.IsHTTP(e.decision.AppProtocol):
		return "on a plain TCP port gateways count connections, and cannot see the errors inside them."
	}
	return ""
}

// longResponsesText tells of calls whose time mostly passes after their answer has begun. That is no cause: they may be streams or downloads.
// Large responses may leave the median as it was, and delay only the calls that find a connection's window small.
func longResponsesText(stats *table.RequestStats) string {
	const text = "time passes after responses have begun: they begin within %s, while %s of the calls last %s or more. Bodies are large or streamed, or pods or clients stall in them."
	if whole, begun := stats.Quantile(0.5), medianTime(&stats.Split); whole >= begun+max(begun, longBody) {
		return fmt.Sprintf(text, duration(begun), "half", duration(whole))
	}
	if whole, begun := stats.Quantile(0.9), quantileTime(&stats.Split, 0.9); stats.Count >= minTail && whole >= begun+max(begun, longBody) {
		return fmt.Sprintf(text, duration(begun), "a tenth", duration(whole))
	}
	return ""
}
