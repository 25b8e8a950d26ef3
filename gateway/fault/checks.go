package fault

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// A check is sent firstChecks times, firstEvery apart, before the fault may begin. It is then repeated every checkEvery
	// until the fault ends: the standby may depend on the target, or be too small.
	firstChecks, firstEvery, checkEvery = 8, 200 * time.Millisecond, time.Second
	checkTimeout                        = 5 * time.Second
)

// standbyCheck is one check of one cluster. The Injector's lock guards it.
type standbyCheck struct {
	check   federation.OrderedCheck
	cluster federation.ClusterName
	// control says that the cluster is the target. It shows whether the service takes the empty request at all.
	control bool
	begun   int
	due     time.Duration
	// results are those of before the fault, and of during it.
	results [2]federation.StandbyCheck
	// refusal says why it is not sent.
	refusal string
}

func ownChecks(o federation.Order, port federation.ServicePort) (n int) {
	for _, c := range o.Checks {
		if c.Port == port && c.Request.Method != "" {
			n++
		}
	}
	return n
}

func (c *standbyCheck) note(phase int, sent bool, err error) {
	result := &c.results[phase]
	switch {
	case !sent:
		c.refusal = err.Error()
	case err != nil:
		result.Sent, result.Failed, result.Finding = result.Sent+1, result.Failed+1, err.Error()
	default:
		result.Sent++
	}
}

func (c *standbyCheck) result() federation.StandbyCheck {
	out, during := c.results[0], c.results[1]
	if during.Sent > 0 {
		out = out.Worse(during)
	}
	if out.Sent == 0 {
		out.Finding = c.refusal
	}
	out.Cluster, out.Check, out.Probe = c.cluster, c.check.String(), c.check.IsProbe()
	out.Pending = c.refusal == "" && c.results[0].Sent+during.Sent < firstChecks
	return out
}

// checkResults has the worst result of each standby. The caller holds the lock.
func checkResults(all []*standbyCheck) (out []federation.StandbyCheck) {
	var control federation.StandbyCheck
	if n := len(all) - 1; n >= 0 && all[n].control {
		all, control = all[:n], all[n].result()
	}
	for _, c := range all {
		result := c.result()
		if result.Probe && result.Failed > 0 && (control.Pending || control.Fails()) {
			result.Sent, result.Failed, result.Pending, result.Finding = 0, 0, control.Pending, "the target does not answer it either"
		}
		if n := len(out) - 1; n >= 0 && out[n].Cluster == c.cluster {
			out[n] = out[n].Worse(result)
		} else {
			out = append(out, result)
		}
	}
	return out
}
