package exposure

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/federation/internal/finding"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// maxNamed limits the clusters listed in one gateway's NotReachedBy.
const maxNamed = 16

// Status is the gateways' part of a MeshFederation's status.
type Status struct {
	Gateways []api.GatewayStatus
	// Ready is the condition GatewaysReady, and Reachable is GatewaysReachable.
	Ready, Reachable finding.Finding
}

// Status compares the addresses with what the gateways report to the engine.
func (at Addresses) Status(v *reconcile.View) Status {
	gateways := gatewayStatuses(v, at)
	reachable := reachableFinding(gateways, at)
	return Status{Gateways: gateways, Ready: withReach(addressed(gatewaysFinding(v), v, at), reachable), Reachable: reachable}
}

func gatewaysFinding(v *reconcile.View) finding.Finding {
	var connected int
	var untrusted []string
	for _, g := range v.Gateways {
		if !g.Connected {
			continue
		}
		connected++
		for cluster, why := range g.TrustErrors {
			untrusted = append(untrusted, fmt.Sprintf("gateway %s and cluster %s: %s", g.Instance, cluster, why))
		}
	}
	slices.Sort(untrusted) // a changed order would patch the status, and cause another reconcile
	switch {
	case connected == 0:
		return finding.False(api.ReasonNoGateway, "no gateway of this cluster is connected to the operator: is causeway-gateway running?")
	case len(untrusted) > 0:
		return finding.False(api.ReasonGatewayUntrusted, strings.Join(untrusted, "; "))
	}
	return finding.True(api.ReasonConnected, fmt.Sprintf("%d gateways are connected", connected))
}

// addressed turns the condition GatewaysReady from True to False if a static address is invalid, or a connected gateway's
// Service has no address yet. A gateway that is missing from the static addresses is only noted in the message.
func addressed(gateways finding.Finding, v *reconcile.View, at Addresses) finding.Finding {
	if !gateways.OK {
		return gateways
	}
	if fault := misaddressed(at.Static); fault != "" {
		return finding.False(api.ReasonAddressInvalid, "spec.gateway.addresses: "+fault)
	}
	var waiting []string
	for _, g := range v.Gateways {
		address, known := at.Exposed[g.Instance]
		if !known || !g.Connected || g.Draining {
			continue
		}
		listed := slices.ContainsFunc(at.Static, func(a federation.GatewayAddress) bool { return a.Instance == g.Instance })
		switch static := len(at.Static) > 0; {
		case !static && address == "":
			waiting = append(waiting, g.Instance)
		case static && !listed && !outboundOnly(at.Static):
			gateways.Message += fmt.Sprintf("; %s serves only this cluster's clients, because spec.gateway.addresses has no address for it", g.Instance)
		}
	}
	if len(waiting) == 0 {
		return gateways
	}
	return finding.False(api.ReasonAddressPending, "the Services of "+strings.Join(waiting, ", ")+" have no external address yet: "+
		"wait for the load balancer, choose another way to expose the gateways, or give spec.gateway.addresses")
}

// misaddressed describes the static addresses that cannot work, or returns "". The list is still advertised,
// because its other addresses may work.
func misaddressed(addresses []federation.GatewayAddress) string {
	var faults []string
	seen := map[string]string{}
	for _, a := range addresses {
		_, port, _ := net.SplitHostPort(a.Address)
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			faults = append(faults, fmt.Sprintf("%s of %s has no port that exists, 1 to 65535", a.Address, a.Instance))
		}
		if other, twice := seen[a.Address]; twice {
			faults = append(faults, fmt.Sprintf("%s is given for %s and for %s: each needs its own, since peers connect to each one", a.Address, other, a.Instance))
		}
		seen[a.Address] = a.Instance
	}
	return strings.Join(faults, "; ")
}

// gatewayStatuses says of each connected gateway which peers reach it.
func gatewayStatuses(v *reconcile.View, at Addresses) []api.GatewayStatus {
	var out []api.GatewayStatus
	for _, g := range v.Gateways {
		if !g.Connected || g.Draining || len(out) == federation.MaxGatewaysPerCluster {
			continue
		}
		one := api.GatewayStatus{Instance: g.Instance, Address: g.Advertise}
		if i := slices.IndexFunc(at.Static, func(a federation.GatewayAddress) bool { return a.Instance == g.Instance }); i >= 0 {
			one.Address = at.Static[i].Address
		}
		if g.Callers != nil {
			one.ReachedBy = new(int32(len(g.Callers))) //nolint:gosec // bounded by the members
		}
		absent := v.Absent(g)
		for _, name := range absent[:min(len(absent), maxNamed)] {
			one.NotReachedBy = append(one.NotReachedBy, string(name))
		}
		out = append(out, one)
	}
	return out
}

// reachableFinding is the condition GatewaysReachable.
func reachableFinding(gateways []api.GatewayStatus, at Addresses) finding.Finding {
	var reached, untold bool
	var gaps []string
	for _, g := range gateways {
		untold = untold || g.ReachedBy == nil
		reached = reached || g.ReachedBy != nil && *g.ReachedBy > 0
		if len(g.NotReachedBy) > 0 {
			gaps = append(gaps, fmt.Sprintf("%s (%s) is not reached by %s", g.Instance, cmp.Or(g.Address, "no address"), strings.Join(g.NotReachedBy, ", ")))
		}
	}
	switch {
	case outboundOnly(at.Static):
		return finding.False(api.ReasonOutboundOnly, "this cluster only dials out; other clusters call it over its own tunnels")
	case len(gaps) > 0 && (reached || untold):
		return finding.False(api.ReasonPartlyReached, strings.Join(gaps, "; ")+
			": wait for the load balancer if the replica is new, or else check firewalls, loadBalancerSourceRanges and DNS in those clusters")
	case len(gaps) > 0:
		return finding.False(api.ReasonNotReached, strings.Join(gaps, "; ")+
			": check that the load balancer is not internal (on EKS it is by default), its firewall, and DNS in those clusters; "+
			"meanwhile they can call this cluster only over tunnels that it dials")
	case untold || len(gateways) == 0:
		return finding.Pending("waiting for gateways that report which clusters connect to them")
	case !reached:
		return finding.Unknown(api.ReasonNoPeer, "no other member is up that could connect")
	}
	return finding.True(api.ReasonReached, "every other member that is up has connected to every gateway")
}

func outboundOnly(addresses []federation.GatewayAddress) bool {
	return len(addresses) > 0 && !slices.ContainsFunc(addresses, func(a federation.GatewayAddress) bool { return !a.OutboundOnly() })
}

// withReach adds a warning to a True GatewaysReady condition if no other cluster can connect, so that ready is not mistaken for reachable.
func withReach(ready, reachable finding.Finding) finding.Finding {
	if ready.OK && reachable.Reason == api.ReasonNotReached {
		ready.Reason = api.ReasonNotReached
		ready.Message += ", but no other cluster can connect to them: see the condition " + api.ConditionGatewaysReachable
	}
	return ready
}
