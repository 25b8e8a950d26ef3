//go:build bench

package gatewaybench

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// operator feeds one gateway with tables and reads its reports.
type operator struct {
	cluster federation.ClusterName
	feed    *routefeed.Server
	callers *callerfeed.Publisher
	version table.Version // of the last table
	// reports holds the latest report. Sent by keep, which replaces an unread one; never closed.
	reports chan table.GatewayReport
}

func (o *operator) publish(routes table.Table) {
	o.version = table.Version{Epoch: 1, Feeder: "bench", Sequence: o.version.Sequence + 1}
	routes.Self, routes.Federation, routes.Version = o.cluster, fed, o.version
	o.feed.Publish(routes)
}

func (o *operator) keep(r table.GatewayReport) {
	for {
		select {
		case o.reports <- r:
			return
		default:
		}
		select {
		case <-o.reports:
		default:
		}
	}
}

// await returns once the gateway routes by the last table and its peer answers heartbeats. It
// sends no client through the gateway.
func (o *operator) await(t *testing.T) {
	t.Helper()
	var last table.GatewayReport
	up := func(p table.PathReport) bool { return p.State == table.PathUp }
	for timeout := time.After(time.Minute); last.Applied != o.version || !slices.ContainsFunc(last.Paths, up); {
		select {
		case last = <-o.reports:
		case <-timeout:
			t.Fatalf("the gateway of %s is not ready after a minute; its last report: %+v", o.cluster, last)
		}
	}
	if len(last.FailedPorts) > 0 {
		t.Fatalf("the gateway of %s could not open egress ports: %v", o.cluster, last.FailedPorts)
	}
}
