package reconcile

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestStatusAndRoutesNameTheRelaysThatGatewaysReport(t *testing.T) {
	r := ready()
	// reports steps for two seconds, and returns through which relays the status and the route reach us-west.
	reports := func(direct table.PathState, rtts map[federation.ClusterName]time.Duration) (relays []string, via federation.ClusterName) {
		var v *View
		for range 2 {
			r.now += time.Second
			report := table.GatewayReport{Instance: "gw-1", Applied: r.routes.table.Version, Paths: []table.PathReport{{Cluster: "us-west", Address: "10.0.0.9:15443", State: direct}}}
			for relay, rtt := range rtts {
				report.Relayed = append(report.Relayed, table.RelayedPath{Cluster: "us-west", Via: relay, RTT: rtt})
			}
			r.report(report)
			v = r.step().View
		}
		west := v.Status().Members[1]
		if len(west.Via) > 0 && !strings.HasPrefix(west.Cause, "reached via "+west.Via[0]+"; ") {
			t.Errorf("the cause is %q", west.Cause)
		}
		candidates := v.Decisions[port].Candidates
		return west.Via, candidates[slices.IndexFunc(candidates, func(c routing.Candidate) bool { return c.Cluster == "us-west" })].Via
	}
	for _, step := range []struct {
		name   string
		direct table.PathState
		rtts   map[federation.ClusterName]time.Duration
		want   []string
	}{
		{"a relayed path beside a direct one", table.PathUp, map[federation.ClusterName]time.Duration{"a": 90}, nil},
		{"no relay", table.PathDown, nil, nil},
		{"the nearest first", table.PathDown, map[federation.ClusterName]time.Duration{"a": 90, "b": 80}, []string{"b", "a"}},
		{"jitter changes nothing", table.PathDown, map[federation.ClusterName]time.Duration{"a": 80, "b": 90}, []string{"b", "a"}},
		{"one has gone", table.PathDown, map[federation.ClusterName]time.Duration{"a": 80}, []string{"a"}},
		{"both have gone", table.PathDown, nil, nil},
	} {
		if relays, via := reports(step.direct, step.rtts); !slices.Equal(relays, step.want) || string(via) != append(step.want, "")[0] {
			t.Errorf("%s: the status has %q and the route %q, want %q", step.name, relays, via, step.want)
		}
	}
}
