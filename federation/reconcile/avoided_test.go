package reconcile

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestTheShareOfAnEjectedClusterCountsAsFailed(t *testing.T) {
	d := &routing.Decision{Candidates: []routing.Candidate{{Cluster: "blue", Share: 950}, {Cluster: "green", Share: 50}}}
	for _, c := range []struct {
		blue, green, failed uint32
		want                uint16
	}{{970, 30, 0, 0}, {998, 2, 0, 50}, {950, 50, 50, 50}, {100, 0, 0, 0}} {
		requests := map[federation.ClusterName]table.RequestStats{"blue": {Count: c.blue}, "green": {Count: c.green, Failed: c.failed}}
		if got := avoided(d, requests); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
