//go:build bench

package fleetbench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/internal/adminpage"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admin"
)

// leastPause is the shortest time between two checks of a condition.
const leastPause = 50 * time.Millisecond

// until repeats check until it succeeds. It pauses for as long as a check took, which leaves the cores to the
// measured processes.
func until(ctx context.Context, check func() error) error {
	var last error
	for {
		began := time.Now()
		err := check()
		if err == nil {
			return nil
		}
		if ctx.Err() == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w (last: %w)", context.Cause(ctx), last)
		case <-time.After(max(leastPause, time.Since(began))):
		}
	}
}

// complete passes a table in which every service has a healthy target in every region, the nearest first.
func complete(c admin.Config) error {
	for _, route := range c.Routes {
		if !slices.EqualFunc(route.Tiers, regions, func(tier table.Tier, r region) bool {
			return tier.Region == federation.Region(r.name) && tier.Targets[0].Weight == endpointsPerExport && !tier.Targets[0].LastResort
		}) {
			return fmt.Errorf("the route of %s has the tiers %+v", route.Port, route.Tiers)
		}
	}
	return sendsTo(regions[0])(c)
}

// wholeShare is the sum of a route's shares.
const wholeShare = 1000

// sendsTo passes a table in which every service's new connections go to one region.
func sendsTo(r region) func(admin.Config) error {
	return func(c admin.Config) error {
		if len(c.Routes) != *services {
			return fmt.Errorf("the table has %d of %d routes", len(c.Routes), *services)
		}
		for _, route := range c.Routes {
			if !slices.ContainsFunc(route.Tiers, func(tier table.Tier) bool {
				return tier.Region == federation.Region(r.name) && tier.Targets[0].Share == wholeShare
			}) {
				return fmt.Errorf("the route of %s does not lead to the region %s: %+v", route.Port, r.name, route.Tiers)
			}
		}
		return nil
	}
}

var (
	reachable = regexp.MustCompile(`(?m)^causeway_liveness_verdict\{.*verdict="Reachable"\} 1$`)
	heard     = regexp.MustCompile(`(?m)^causeway_engine_record_age_seconds\{`)
	working   = regexp.MustCompile(`(?m)^controller_runtime_active_workers\{.*\} [1-9].*$`)
	worked    = regexp.MustCompile(`(?m)^controller_runtime_reconcile_total\{.*$`)
)

// awaitPeers waits until the operator finds all peers reachable, and holds their health records.
func (h *home) awaitPeers(ctx context.Context, peers int) error {
	return until(ctx, func() error {
		page, err := adminpage.Get(ctx, h.cluster.Site, h.operatorPod(), "/metrics")
		if err != nil {
			return err
		}
		if up, held := len(reachable.FindAll(page, -1)), len(heard.FindAll(page, -1)); up < peers || held < peers {
			return fmt.Errorf("of %d peers %d are reachable, and %d have health records", peers, up, held)
		}
		return nil
	})
}

// awaitControllers waits until no controller of the operator has work. Their queues publish no depth, so that is when
// no worker is active, and none has finished anything since the check before.
func (h *home) awaitControllers(ctx context.Context) error {
	var before [][]byte
	return until(ctx, func() error {
		page, err := adminpage.Get(ctx, h.cluster.Site, h.operatorPod(), "/metrics")
		if err != nil {
			return err
		}
		if busy := working.FindAll(page, -1); len(busy) > 0 {
			return fmt.Errorf("controllers have work: %s", bytes.Join(busy, []byte(", ")))
		}
		if now := worked.FindAll(page, -1); len(now) == 0 || !slices.EqualFunc(now, before, bytes.Equal) {
			before = now
			return errors.New("controllers have worked since the last check")
		}
		return nil
	})
}

// awaitRouted waits until all imports say that they are routed as planned. The operator writes that a few at a time, long
// after its controllers have finished, and is not idle until then.
func (h *home) awaitRouted(ctx context.Context) error {
	return until(ctx, func() error {
		time.Sleep(5 * time.Second) // the list is large
		list, err := h.cluster.Client().Discovery().RESTClient().Get().AbsPath("apis", mcs.GroupVersion.String(), "serviceimports").DoRaw(ctx)
		if n := bytes.Count(list, []byte(api.ReasonAsPlanned)); err == nil && n < *services {
			return fmt.Errorf("%d of %d imports are routed as planned", n, *services)
		}
		return err
	})
}

// awaitReconciles waits until a controller of the operator has succeeded so many times.
func (h *home) awaitReconciles(ctx context.Context, controller string, want int) error {
	return until(ctx, func() error {
		page, err := adminpage.Get(ctx, h.cluster.Site, h.operatorPod(), "/metrics")
		if err != nil {
			return err
		}
		_, value, _ := bytes.Cut(page, fmt.Appendf(nil, `controller_runtime_reconcile_total{controller=%q,result="success"}`, controller))
		var got int
		if _, err := fmt.Sscan(string(value), &got); err != nil || got < want {
			return fmt.Errorf("the controller %s has reconciled %d of %d times", controller, got, want)
		}
		return nil
	})
}
