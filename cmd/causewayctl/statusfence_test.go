package main

import (
	"io"
	"testing"

	"github.com/causeway-mesh/causeway/federation/explain"
)

func TestStatusSaysThatCallsToAnActiveClusterFail(t *testing.T) {
	lines := table(t, func(w io.Writer) {
		statusTable(w, explain.Status{Fences: []explain.Fence{
			{Service: "shop/carts", Policy: "a:shop/carts", Active: "b", Promotion: 1, Paused: true},
			{Service: "shop/db", Policy: "a:shop/db", Active: "a", Promotion: 2, Fault: "a has no lease"},
		}})
	})
	wantLine(t, lines, "CALLS FAIL: shop/db: a has no lease")
	wantLine(t, lines, "shop/carts b 1 a:shop/carts Paused")
	wantLine(t, lines, "shop/db a 2 a:shop/db Unavailable: a has no lease")
}
