//go:build bench

package fleetbench

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admin"
)

// occupy holds client connections on every path that the routes prefer. A gateway probes only such paths quickly.
func (h *home) occupy(ctx context.Context) error {
	_, err := h.awaitTable(ctx, func(c admin.Config) error {
		ports := map[federation.ClusterName]uint16{}
		for _, route := range c.Routes {
			ports[route.Tiers[0].Targets[0].Cluster] = route.EgressPort
		}
		var calls sync.WaitGroup
		errs := make([]error, len(c.Paths))
		for i, path := range c.Paths {
			if port, preferred := ports[path.Cluster]; preferred && path.InUse == 0 {
				calls.Go(func() { errs[i] = errors.Join(fmt.Errorf("%s has no stream", path.Address), h.call(ctx, port)) })
			}
		}
		calls.Wait()
		return errors.Join(errs...)
	})
	return err
}

// call makes a request through an egress port, and leaves its connection open until ctx ends.
func (h *home) call(ctx context.Context, port uint16) error {
	to := netip.AddrPortFrom(h.gatewayPod().Spec.Addr, port).String()
	conn, err := h.cluster.Site.Dial(ctx, "tcp", to)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+to, nil)
	if err != nil {
		return err
	}
	if err := req.Write(conn); err != nil {
		return err
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
