package reconcile

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/table"
)

// isolationMargin is how long after a gateway's last answer from any peer another gateway must have had one.
// Gateways find a dead peer at different times, and it is no fault of the first to notice.
const isolationMargin = 1500 * time.Millisecond

// isolated names the gateways that reach no peer while another one, which takes clients, does.
func (all Gateways) isolated(now time.Duration) map[string]bool {
	cutOff := map[string]time.Duration{} // since when
	var reached time.Duration            // when a gateway that takes clients last had an answer
	relieved := false
	for g := range all.reporting(now) {
		if since, is := g.cutOff(); is {
			cutOff[g.Report.Instance] = since
		}
		for _, p := range g.Report.Paths {
			if at := g.Heard - p.Silence; p.State == table.PathUp && !g.Silent && !g.Report.Draining && (!relieved || at > reached) {
				reached, relieved = at, true
			}
		}
	}
	out := map[string]bool{}
	for instance, since := range cutOff {
		out[instance] = relieved && reached-since > isolationMargin
	}
	return out
}

// cutOff says whether some of the gateway's paths are down and none is up, and when it last had an answer.
func (g Gateway) cutOff() (since time.Duration, is bool) {
	for _, p := range g.Report.Paths {
		if p.State == table.PathUp {
			return 0, false
		}
		if at := g.Heard - p.Silence; p.State == table.PathDown && (!is || at > since) {
			since, is = at, true
		}
	}
	return since, is
}
