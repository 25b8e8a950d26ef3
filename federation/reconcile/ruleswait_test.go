package reconcile

import (
	"testing"
	"time"
)

func TestRoutesThatCannotBeReadStopNoLease(t *testing.T) {
	r := newLeader(fencePolicy(copyIn("us-east"), 1, "us-east", 2))
	r.in.Local.HTTPRules = routeToRead(r.in.Epoch - 1)
	r.step()
	r.now += leasedRulesTimeout
	r.in.Store.Client.Synced, r.in.Store.Asked = true, r.now
	out := r.step()
	firstRule(t, out)
	if lease := out.Table.Served[port].Fence.Lease; lease != testLease || out.Confirmed != r.now || len(out.View.HTTPRouting.Warnings()) != 1 {
		t.Errorf("the lease is %s, confirmed at %s, with the warnings %q", lease, out.Confirmed, out.View.HTTPRouting.Warnings())
	}
	r.in.Local.HTTPRules = &HTTPRules{Epoch: r.in.Epoch}
	if out = r.step(); out.Table == nil || len(out.Table.Routes[port].HTTPRules)+len(out.View.HTTPRouting.Warnings()) > 0 {
		t.Errorf("once the routes are read, the table is %+v", out.Table)
	}
}

func TestRoutesThatCannotBeReadDoNotFreezeTheTable(t *testing.T) {
	r := ready()
	r.in.Local.HTTPRules = &HTTPRules{}
	for _, r.now = range []time.Duration{0, rulesTimeout - 1, rulesTimeout} {
		if published := r.step().Table != nil; published != (r.now == rulesTimeout) {
			t.Errorf("after %s, published is %t", r.now, published)
		}
	}
}
