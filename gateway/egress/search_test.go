package egress

import (
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

// A client whose first choice succeeds costs the choice no memory.
func TestTheUsualChoiceAllocatesNothing(t *testing.T) {
	r := newRig(t, table.Route{}, nil, &far{name: "a"})
	tbl := r.table.Load()
	route := tbl.Routes[checkout]
	route.Tiers = []table.Tier{{Targets: []table.Target{{Cluster: "a", Weight: 1, Share: 1000}}}}
	got := balance.Candidate{}
	if n := testing.AllocsPerRun(1000, func() { // many: the rig allocates meanwhile
		search := upstream.Search{Connector: r.egress.connector, Table: tbl, Route: route}
		for _, c := range search.Candidates(t.Context()) {
			got = c
			break
		}
	}); n != 0 || got.Cluster != "a" {
		t.Errorf("%v allocations for %+v", n, got)
	}
}

// longDials is a rule under which a dial may take a minute.
const longDials = "dials take long"

// With most of the federation lost, a client for whom the others have no room hears so.
func TestWhoIsRefusedDoesNotWaitForTheDead(t *testing.T) {
	t.Parallel()
	living, dead := &far{name: "a", endpoint: mirror(t, "a")}, &far{name: "b"}
	r := newRig(t, table.Route{Rule: longDials}, nil, living, dead)
	dead.vanish(t, r)
	living.set(tunnel.Overloaded)
	c := dial(t, r.address)
	_ = c.SetDeadline(time.Now().Add(30 * time.Second))
	if _, err := io.ReadFull(c, make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the client's connection ended with %v, want a reset within seconds", err)
	}
}

// Of a region that dies while a client goes through its gateways the rest come last, and take
// none of the time of those that live.
func TestWhoHasDiedMeanwhileComesLast(t *testing.T) {
	a, b, c, d := &far{name: "a"}, &far{name: "b"}, &far{name: "c"}, &far{name: "d"}
	r := newRig(t, table.Route{Rule: longDials}, nil, a, b, c, d)
	tbl := r.table.Load()
	var got string
	search := upstream.Search{Connector: r.egress.connector, Table: tbl, Route: tbl.Routes[checkout]}
	for ctx, cand := range search.Candidates(t.Context()) {
		if _, bounded := ctx.Deadline(); bounded != (cand.Cluster == "c") {
			t.Errorf("the time for %s is bounded: %t", cand.Cluster, bounded)
		}
		if got += string(cand.Cluster); got == "ab" { // all are listed
			c.vanish(t, r)
		}
	}
	if got != "abdc" {
		t.Errorf("tried in the order %s, want abdc", got)
	}
}
