package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/liveness"
	"github.com/causeway-mesh/causeway/federation/explain"
)

const (
	// maxLoss is the share of retransmitted segments from which a link is reported. Heartbeats
	// that are only late count too, so a busy node alone can cause a few percent.
	maxLoss = 0.05
	// maxReportAge is how old the report of a peer may be whose gossip is in doubt.
	maxReportAge = 15 * time.Second
	// maxListed is how many results of one check are listed. Four clusters have as many links.
	maxListed = 12
)

// gossips says whether a verdict implies that the peer's operator is heard.
func gossips(m explain.Member) bool {
	return m.Reason == liveness.ReasonAnswers || m.Reason == liveness.ReasonDraining || m.Reason == liveness.ReasonAPIServerLost
}

// current says whether a peer's report of a link still holds (invariant 3). After a bad verdict on
// the peer, only a report counts that has been confirmed since.
func current(l explain.Leg, from explain.Member) bool {
	if l.State != string(table.PathUp) && l.State != string(table.PathDown) {
		return false
	}
	return gossips(from) || l.AgeMS < min(from.AgeMS, maxReportAge.Milliseconds())
}

type pair struct{ from, to string }

func (p pair) String() string { return p.from + " -> " + p.to }

func checkLinks(j judge) []Result {
	if nameTaken(j) {
		return []Result{link.skip("this cluster is no member while another has its name").fix(repairName)}
	}
	if j.Status.Err != nil || j.leaderless {
		return checkLinksWithoutOperator(j)
	}
	self, peers, paths := j.Status.Value.Cluster, j.peers(), pathsByPeer(j)
	untrusted := trustErrors(j)
	if len(peers) == 0 {
		return alone(j, untrusted)
	}
	legs := map[pair]explain.Leg{}
	for _, l := range j.Status.Value.Matrix {
		legs[pair{l.From, l.To}] = l
	}
	var own, others, losses, operators []Result
	var names []string
	dialsOut := j.dialsOut()
	for _, p := range peers {
		names = append(names, p.Name)
		back := legs[pair{p.Name, self}]
		if bothDialOut(p, dialsOut) && (len(p.Via) > 0 || p.Verdict == string(federation.LinkDown)) {
			own = append(own, betweenSpokes(self, p, j.Status.Value.Services))
		} else if r := outbound(self, p, back, paths[p.Name], untrusted[p.Name] != ""); r.Status != OK || legs[pair{self, p.Name}].UsualMS == 0 {
			own = append(own, r) // a slow one has a result of its own
		}
		losses = append(losses, lossy(pair{self, p.Name}, p.Loss)...)
		operators = append(operators, operatorOf(p)...)
		for _, to := range j.Status.Value.Members {
			if to.Name == p.Name {
				continue
			}
			l := legs[pair{p.Name, to.Name}]
			if result := reported(p, to, l); to.Self {
				own = append(own, result)
			} else {
				others = append(others, result)
			}
			if current(l, p) {
				losses = append(losses, lossy(pair{p.Name, to.Name}, l.Loss)...)
			}
		}
	}
	return slices.Concat(trustResult(j, untrusted, names), checkIsolatedGateways(j), bounded(link, append(afterShortage(j, own), others...)), bounded(linkSlow, slowLinks(j)), bounded(linkLoss, losses), checkDegradedPaths(j), bounded(peerOperator, operators))
}

// checkIsolatedGateways warns of each gateway that the operator has taken out because it reaches no peer.
func checkIsolatedGateways(j judge) (out []Result) {
	for _, g := range j.Status.Value.Gateways {
		if g.Isolated {
			out = append(out, gatewayIsolated.warn("gateway %s reaches no other cluster while another gateway does, so it gets no new clients", g.Instance).
				fix("Check the routes, NAT and firewall of its node, or delete the pod."))
		}
	}
	return bounded(gatewayIsolated, out)
}

// pathsByPeer are the local gateways' own views, by peer.
func pathsByPeer(j judge) map[string][]Path {
	out := map[string][]Path{}
	for _, g := range j.Gateways.Value {
		for _, p := range g.Paths.Value {
			if p.Via == "" {
				out[p.Cluster] = append(out[p.Cluster], p)
			}
		}
	}
	return out
}

// down lists the addresses that some local gateway does not reach, with the cause.
func down(paths []Path) []string {
	causes := map[string]string{}
	for _, p := range paths {
		if p.State == table.PathDown {
			causes[p.Address] = fmt.Sprintf("%s (%s)", p.Address, p.Cause)
		}
	}
	return slices.Sorted(maps.Values(causes))
}

// dialsOutOnly says whether these are the gateway addresses of a cluster that accepts no connections.
func dialsOutOnly(addresses []string) bool {
	return len(addresses) > 0 && !slices.ContainsFunc(addresses, func(a string) bool { return !federation.GatewayAddress{Address: a}.OutboundOnly() })
}

// bothDialOut says whether this cluster can have no direct link to a peer.
func bothDialOut(peer explain.Member, dialsOut bool) bool {
	return dialsOut && dialsOutOnly(peer.Gateways)
}

func noDirectLink(p pair) Result {
	return link.ok("%s: both only dial out, so they have no direct link", p)
}

// betweenSpokes judges the link to a peer that only dials out, as this cluster does. It is missed only if calls go there without a relay.
func betweenSpokes(self string, peer explain.Member, services []explain.Service) Result {
	p := pair{self, peer.Name}
	if len(peer.Via) > 0 {
		return link.ok("%s: both only dial out; reached via %s", p, list(peer.Via))
	}
	var stranded []string
	for _, s := range services {
		if slices.ContainsFunc(s.Candidates, func(c explain.Candidate) bool { return c.Cluster == peer.Name && c.Share > 0 }) {
			stranded = append(stranded, s.Service)
		}
	}
	if len(stranded) == 0 {
		return noDirectLink(p)
	}
	return link.warn("%s: both only dial out and no relay joins them, so calls to %s cannot reach %s", p, list(slices.Compact(stranded)), p.to).
		fix("If clients here call those services, set gateway.transit in a third cluster, or expose the gateways of %s or %s.", p.from, p.to)
}

func openPort(p pair, addresses []string) string {
	if dialsOutOnly(addresses) {
		return fmt.Sprintf("%s only dials out: its gateways must be ready, and reach those of %s.", p.to, p.from)
	}
	return fmt.Sprintf("Allow TCP from the pods of %s to %s, in firewalls, load balancers and NetworkPolicies.", p.from, cmp.Or(list(addresses), "the gateways of "+p.to))
}

// outbound judges the connections that this cluster makes to a peer. back is the peer's report of the other direction.
func outbound(self string, peer explain.Member, back explain.Leg, paths []Path, untrusted bool) Result {
	p := pair{self, peer.Name}
	switch kind := federation.VerdictKind(peer.Verdict); {
	case len(peer.Via) > 0:
		return link.warn("%s: %s: %s", p, peer.Verdict, peer.Cause).fix("Calls that no other cluster can take go via %s, if their residency allows it. %s", list(peer.Via), openPort(p, peer.Gateways))
	case peer.Reason == liveness.ReasonFlapping:
		return link.warn("%s: %s", p, peer.Cause).fix("Find why the link or the gateways of %s keep failing. Until they are stable, traffic returns at most once in 30 s.", p.to)
	case kind == federation.Draining:
		return link.warn("%s: %s", p, peer.Cause).fix("Wait until the gateways of %s are replaced.", p.to)
	case kind == federation.Reachable || kind == federation.ControlPlaneDown:
		if some := down(paths); len(some) > 0 {
			return link.warn("%s: some tunnels are down: %s", p, list(some)).fix("Run the check in %s. If all its gateways are ready, open the port of each to all nodes of %s.", p.to, p.from)
		}
		return link.ok("%s: up%s", p, roundTrip(peer.RTTMS))
	}
	return unreachedPeer(p, peer, back, untrusted)
}

// unreachedPeer reports a peer that this cluster does not reach. It rules out other causes before it blames the network path.
func unreachedPeer(p pair, peer explain.Member, back explain.Leg, untrusted bool) Result {
	failed := link.fail("%s: %s: %s", p, peer.Verdict, peer.Cause)
	mayBeOurUplink := peer.Reason == liveness.ReasonSelfSuspected || peer.Reason == liveness.ReasonWeMayBeCutOff
	switch {
	case untrusted:
		return failed.fix("See the check `trust` above.")
	case mayBeOurUplink:
		return failed.fix("Several peers fell silent at once: check the uplink and the egress rules of %s first.", p.from)
	case peer.Reason == liveness.ReasonNoGateways:
		return failed.fix("Run the check in %s: its gateways are not ready, or have no external address.", p.to)
	case federation.VerdictKind(peer.Verdict) == federation.Unknown:
		return link.skip("%s: %s", p, peer.Cause).fix("Check again in a few seconds. If this stays, see this cluster's gateways above.")
	case dialsOutOnly(peer.Gateways):
		return failed.fix("%s Run the check there.", openPort(p, peer.Gateways))
	case peer.Reason == liveness.ReasonRefused:
		return failed.fix("Run the check in %s. If its gateways are ready, a firewall rejects %s, or its Services do not lead there.", p.to, list(peer.Gateways))
	case peer.Reason == liveness.ReasonHung:
		return failed.fix("Check the CPU and memory of the gateways of %s, and that its load balancers pass TCP through unchanged.", p.to)
	}
	return silentPath(p, peer, back, failed)
}

// silentPath reports a network path on which nothing answers, with the direction that loses packets if that is known.
func silentPath(p pair, peer explain.Member, back explain.Leg, failed problem) Result {
	peerReachesUs := current(back, peer) && back.State == string(table.PathUp)
	switch {
	case peerReachesUs: // its connections prove that packets travel both ways
		return link.fail("%s: the gateway port is blocked: connections from %s work, but none to it: %s", p, p.to, peer.Cause).fix("%s", openPort(p, peer.Gateways))
	case peer.Reason == liveness.ReasonTheyDoNotHearUs:
		return failed.fix("Packets from %s to %s are lost: check routes, firewalls and congestion in that direction, towards %s.", p.from, p.to, list(peer.Gateways))
	case peer.Reason == liveness.ReasonWeDoNotHearThem:
		return failed.fix("Packets from %s to %s are lost: check routes, firewalls and congestion in that direction.", p.to, p.from)
	case peer.Reason == liveness.ReasonNobodyReachesIt:
		return failed.fix("Run the check in %s. If that cluster is gone for good, run `causewayctl store remove-cluster %s`.", p.to, p.to)
	}
	return failed.fix("%s The check in %s may tell which direction loses packets.", openPort(p, peer.Gateways), p.to)
}

// reported judges a link that only the peer at its start can measure.
func reported(from, to explain.Member, l explain.Leg) Result {
	p := pair{from.Name, to.Name}
	switch {
	case dialsOutOnly(from.Gateways) && dialsOutOnly(to.Gateways):
		return noDirectLink(p)
	case !current(l, from):
		return link.skip("%s: no current report has arrived from %s", p, p.from).fix("Run the check in %s.", p.from)
	case l.State == string(table.PathDown):
		return link.fail("%s: down, as %s reports", p, p.from).fix("%s The check in %s shows the cause.", openPort(p, to.Gateways), p.from)
	case l.Estimated:
		return link.ok("%s: up", p)
	}
	return link.ok("%s: up%s", p, roundTrip(l.RTTMS))
}

func roundTrip(ms float64) string {
	if ms == 0 {
		return ""
	}
	return fmt.Sprintf(", round trip %.1f ms", ms)
}

func lossy(p pair, loss float64) []Result {
	if loss < maxLoss {
		return nil
	}
	return []Result{linkLoss.warn("%s: %.0f%% of segments were sent again in the last minutes", p, 100*loss).
		fix("Look for congestion or a faulty route between %s and %s. After an outage, the figure takes a few minutes to fall.", p.from, p.to)}
}

func operatorOf(peer explain.Member) []Result {
	switch {
	case peer.Verdict == string(federation.ControlPlaneDown):
		return []Result{peerOperator.warn("%s: %s", peer.Name, peer.Cause).fix("Run the check in %s. Meanwhile traffic follows its last known health.", peer.Name)}
	case peer.Reason == liveness.ReasonGossipCut || peer.Reason == liveness.ReasonNobodySpeaks:
		return []Result{peerOperator.warn("%s: %s", peer.Name, peer.Cause).
			fix("In both clusters, let the operators' pods reach the other's gateway port, and the gateways reach the operators on port 15011.")}
	}
	return nil
}

// checkLinksWithoutOperator makes do with the gateways' own probes, or else with the MeshFederation's status.
func checkLinksWithoutOperator(j judge) []Result {
	self, addresses := "this cluster", []string(nil)
	if j.federation != nil {
		self = j.federation.Spec.Cluster.Name
		for _, a := range j.federation.Spec.Gateway.Addresses {
			addresses = append(addresses, string(a.Address))
		}
	}
	var own []Result
	paths := pathsByPeer(j)
	for _, name := range slices.Sorted(maps.Keys(paths)) {
		own = append(own, probed(pair{self, name}, paths[name], dialsOutOnly(addresses)))
	}
	if len(own) == 0 && j.federation != nil && !j.leaderless {
		for _, m := range j.federation.Status.Members {
			switch {
			case m.Self:
			case strings.HasSuffix(m.Cause, liveness.CauseBothDialOut): // the status has no reason
				own = append(own, noDirectLink(pair{self, m.Name}))
			default:
				own = append(own, outbound(self, explain.Member{Name: m.Name, Verdict: m.Verdict, Cause: m.Cause}, explain.Leg{}, nil, false))
			}
		}
	}
	return slices.Concat(trustResult(j, trustErrors(j), slices.Collect(maps.Keys(paths))), bounded(link, own),
		[]Result{link.unread(fmt.Errorf("links from other clusters: %w", cmp.Or(j.Status.Err, ErrNoLeader)))})
}

func probed(p pair, paths []Path, dialsOut bool) Result {
	up, some := slices.ContainsFunc(paths, func(p Path) bool { return p.State == table.PathUp }), down(paths)
	switch {
	case dialsOut && !slices.ContainsFunc(paths, func(p Path) bool { return !dialsOutOnly([]string{p.Address}) }):
		return noDirectLink(p)
	case up && len(some) > 0:
		return link.warn("%s: some tunnels are down: %s", p, list(some)).fix("%s", openPort(p, nil))
	case up:
		return link.ok("%s: up", p)
	case len(some) > 0:
		return link.fail("%s: no tunnel answers: %s", p, list(some)).fix("%s", openPort(p, nil))
	}
	return link.skip("%s: the gateways have no answer yet", p).fix("Check again in a few seconds.")
}

// bounded keeps the output of a large federation legible: of each status it lists the first results, and counts the rest.
func bounded(check id, results []Result) []Result {
	if len(results) <= maxListed {
		return results
	}
	var out []Result
	count := map[Status]int{}
	for _, r := range results {
		if count[r.Status]++; r.Status != OK && count[r.Status] <= maxListed {
			out = append(out, r)
		}
	}
	for _, status := range []Status{Failed, Warning, Skipped} {
		if more := count[status] - maxListed; more > 0 {
			rest := problem{check.result(status, "and %d more", more)}.fix("`causewayctl status --output json` has every member and link.")
			rest.Advisory = status == Warning && !slices.ContainsFunc(results, func(r Result) bool { return r.Status == Warning && !r.Advisory })
			out = append(out, rest)
		}
	}
	if count[OK] > 0 {
		out = append(out, check.ok("%d of %d are healthy", count[OK], len(results)))
	}
	return out
}
