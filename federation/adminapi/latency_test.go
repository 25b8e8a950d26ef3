package adminapi

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestTheLeaderServesLatencyAndItsHistory(t *testing.T) {
	f := newFixture()
	f.engine.view = reconcile.View{
		Members: []reconcile.MemberView{{Member: federation.Member{Name: "a", Region: "east"}}, {Member: federation.Member{Name: "b", Region: "west"}}},
		Legs:    []federation.Leg{{From: "a", To: "b", Up: true, RTT: 64 * time.Millisecond}},
	}
	c := serve(t, f.mux)
	if _, err := c.Latency(t.Context()); err == nil || !strings.Contains(err.Error(), "does not lead") {
		t.Errorf("a standby: %v", err)
	}

	f.engine.view.Leading = true
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := f.server.Run(ended); err != nil { // takes one sample
		t.Fatal(err)
	}
	if got, err := c.Latency(t.Context()); err != nil || len(got.Regions) != 2 || len(got.Pairs) != 1 || got.Pairs[0].State != explain.PairOK || got.Pairs[0].P99MS != 64 {
		t.Errorf("latency: %+v, %v", got, err)
	}
	if got, err := c.LatencyHistory(t.Context(), "east", "west"); err != nil || len(got.Points) != 1 || got.Points[0].P50MS != 64 {
		t.Errorf("history: %+v, %v", got, err)
	}
	if _, err := c.LatencyHistory(t.Context(), "east", ""); err == nil || !strings.Contains(err.Error(), "name two regions") {
		t.Errorf("history of half a pair: %v", err)
	}
}
