package reconcile

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Three spokes only dial out, so their links to each other are always down.
func TestALinkThatCannotExistIsNoEvidenceOfAFault(t *testing.T) {
	type names = []federation.ClusterName
	up := func(from federation.ClusterName) federation.Leg {
		return federation.Leg{From: from, To: "s2", Up: true}
	}
	down := func(from federation.ClusterName) federation.Leg {
		return federation.Leg{From: from, To: "s2", Down: true}
	}
	for name, c := range map[string]struct {
		self, about federation.ClusterName
		// hubs accept connections. unreached are the peers that do not answer our gateway, and silent those that do not gossip.
		hubs, unreached, silent names
		hints                   []federation.Leg
		kind                    federation.VerdictKind
		reason                  string
		quorum                  bool
	}{
		"all is well": {
			self: "s1", about: "s2", hubs: names{"h1"}, unreached: names{"s2", "s3"}, hints: []federation.Leg{up("h1"), down("s3")},
			kind: federation.LinkDown, reason: "BothDialOut",
		},
		"the hub has not reported yet": {
			self: "s1", about: "s2", hubs: names{"h1"}, unreached: names{"s2", "s3"}, hints: []federation.Leg{down("s3")},
			kind: federation.LinkDown, reason: "BothDialOut",
		},
		"the other spoke is lost": {
			self: "s1", about: "s2", hubs: names{"h1"}, unreached: names{"s2", "s3"}, silent: names{"s2"}, hints: []federation.Leg{down("h1"), down("s3")},
			kind: federation.ClusterDown, reason: "NobodyReachesIt", quorum: true,
		},
		"the hub is lost": {
			self: "s1", about: "h1", hubs: names{"h1"}, unreached: names{"h1", "s2", "s3"}, silent: names{"h1", "s2", "s3"},
			kind: federation.LinkDown, reason: "Silent",
		},
		"one of two hubs loses its link": {
			self: "h1", about: "s2", hubs: names{"h1", "h2"}, unreached: names{"s2"}, hints: []federation.Leg{up("h2"), down("s1"), down("s3")},
			kind: federation.LinkDown, reason: "OthersReachIt",
		},
	} {
		r, st := ready(), stored()
		r.in.Spec.Cluster, st.Members, st.Exports = c.self, map[federation.ClusterName]federation.Member{}, nil
		r.peers = Peers{Hints: c.hints, Spoken: map[federation.ClusterName]time.Duration{}}
		var report table.GatewayReport
		for _, member := range append(names{"s1", "s2", "s3"}, c.hubs...) {
			path := table.PathReport{Cluster: member, Address: "gw.outbound-only.invalid.:15443", State: table.PathUp}
			if slices.Contains(c.hubs, member) {
				path.Address = "10.0.0.9:15443"
			}
			st.Members[member] = federation.Member{Name: member, Gateways: []federation.GatewayAddress{{Address: path.Address}}}
			if slices.Contains(c.unreached, member) {
				path.State, path.Silence = table.PathDown, time.Minute
			}
			if r.peers.Spoken[member] = time.Second; slices.Contains(c.silent, member) {
				r.peers.Spoken[member] = time.Minute
			}
			if member != c.self {
				report.Paths = append(report.Paths, path)
			}
		}
		r.store(st)
		r.report(report)
		members := r.step().View.Members
		got := members[slices.IndexFunc(members, func(m MemberView) bool { return m.Name == c.about })].Verdict
		if got.Kind != c.kind || got.Reason != c.reason || got.Quorum() != c.quorum {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
