package check

import "github.com/causeway-mesh/causeway/federation/explain"

// checkRivals has no result for GKE's MCS beside an installation without DNS servers.
func checkRivals(j judge) (out []Result) {
	for _, rival := range j.Rivals {
		switch {
		case !rival.OnlyNames:
			out = append(out, otherMCS.fail("%s", rival.Effect).fix("%s.", rival.Remedy))
		case len(j.DNS.Value) > 0:
			out = append(out, otherMCS.warn("%s", rival.Effect).fix("%s.", rival.Remedy))
		}
	}
	return out
}

// NodeNetwork judges what the leader's connections show of the firewall between nodes. nodes may be nil.
func NodeNetwork(nodes *explain.NodeNetwork) (out []Result) {
	if nodes == nil {
		return nil
	}
	if len(nodes.NoTCP) > 0 {
		out = append(out, nodeNetwork.warn("the operator gets no answer over TCP from the ready DNS servers at %s", list(nodes.NoTCP)).
			fix("Unless their node is down, admit TCP between all nodes, at least to port 1053 and the others in docs/reference/networks.md#inside-a-cluster, and check your NetworkPolicies."))
	}
	if len(nodes.NoUDP) > 0 {
		out = append(out, advisory(nodeNetwork.warn("the DNS servers at %s answer the operator over TCP, but not over UDP, so UDP imports probably fail between nodes too", list(nodes.NoUDP)).
			fix("If you import UDP ports, admit UDP between all nodes to ports 20000 to 29999, and to the target ports of your exports. Admit it to port 1053 to end this warning; kube-dns needs that.")))
	}
	if len(nodes.SilentGateways) > 0 { // advisory, because a NetworkPolicy may keep only the operators out
		out = append(out, advisory(nodeNetwork.warn("the operator's connections to the ready gateways at %s are dropped, so calls to imports may time out", list(nodes.SilentGateways)).
			fix("Unless their node is down, admit TCP between all nodes to ports 20000 to 29999. If you have narrowed networkPolicy.clientFrom, add the operators to it to end this warning.")))
	}
	if len(out) == 0 {
		return []Result{nodeNetwork.ok("the operator reaches DNS servers over TCP and UDP (%d tried), and the gateways' ports for imports (%d tried)", nodes.DNSServers, nodes.Gateways)}
	}
	return out
}
