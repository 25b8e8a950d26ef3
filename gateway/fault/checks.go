package fault

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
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

// standbys splits a route's clusters. One that is drained or cut off is a standby only if there is no other.
func standbys(route table.Route, r *run) (standbys, targets []federation.ClusterName) {
	var last []federation.ClusterName
	for _, tier := range route.Tiers {
		for _, t := range tier.Targets {
			switch {
			case !r.standsBy(t.Cluster):
				targets = append(targets, t.Cluster)
			case t.LastResort && !t.Failing:
				last = append(last, t.Cluster)
			default:
				standbys = append(standbys, t.Cluster)
			}
		}
	}
	if len(standbys) == 0 {
		standbys = last
	}
	return standbys[:min(len(standbys), federation.MaxCheckedStandbys)], targets
}

// planChecks gives each standby the checks that the order has for it, or else on an HTTP port the empty request.
func (i *Injector) planChecks(route table.Route, r *run) (all []*standbyCheck) {
	if !r.CheckStandbys || i.deps.Check == nil {
		return nil
	}
	clusters, targets := standbys(route, r)
	probe, probed := federation.OrderedCheck{Port: route.Port}, false
	for _, cluster := range clusters {
		before := len(all)
		for _, c := range r.Checks {
			if c.Port == route.Port && slices.Contains(c.Clusters, cluster) {
				all = append(all, &standbyCheck{check: c, cluster: cluster})
			} else if c.Port == route.Port && c.Request.Method != "" {
				all = append(all, &standbyCheck{check: c, cluster: cluster, refusal: "its export does not allow the path"})
			}
		}
		switch {
		case len(all) > before:
		case federation.IsHTTP(route.AppProtocol):
			all, probed = append(all, &standbyCheck{check: probe, cluster: cluster}), true
		default:
			all = append(all, &standbyCheck{check: probe, cluster: cluster, refusal: "it has no check, and is no HTTP port"})
		}
	}
	if probed && len(targets) > 0 {
		all = append(all, &standbyCheck{check: probe, cluster: targets[0], control: true})
	}
	return all
}

// sendChecks begins those that are due. The caller holds the lock.
func (i *Injector) sendChecks(ctx context.Context, r *run, m *meter, now time.Duration, sending *sync.WaitGroup) {
	phase := r.phase()
	for _, c := range m.checks {
		if now < c.due || c.refusal != "" || phase > 1 || c.control && c.begun >= firstChecks || i.brokenByAnother(r, c) {
			continue
		}
		if c.begun, c.due = c.begun+1, now+checkEvery; c.begun < firstChecks {
			c.due = now + firstEvery
		}
		sending.Go(func() {
			bounded, cancel := context.WithTimeout(ctx, checkTimeout)
			defer cancel()
			sent, err := i.deps.Check(bounded, c.cluster, c.check)
			if err != nil && bounded.Err() != nil {
				err = fmt.Errorf("no answer within %s", checkTimeout)
			}
			i.mu.Lock()
			defer i.mu.Unlock()
			if ctx.Err() == nil {
				c.note(phase, sent, err)
			}
		})
	}
}

// brokenByAnother says whether a concurrent drill takes the check's service from its cluster.
func (i *Injector) brokenByAnother(own *run, c *standbyCheck) bool {
	covers := func(cut federation.Cut) bool {
		return cut.Service == (federation.ServiceName{}) || cut.Service == c.check.Port.Service
	}
	return slices.ContainsFunc(i.book.runs, func(r *run) bool {
		return r != own && r.broken() && !r.standsBy(c.cluster) && slices.ContainsFunc(r.Cuts, covers)
	})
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
