package routefeed

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func versionToPB(v table.Version) *pb.TableVersion {
	return &pb.TableVersion{Epoch: v.Epoch, Feeder: v.Feeder, Sequence: v.Sequence}
}

func versionFromPB(v *pb.TableVersion) table.Version {
	return table.Version{Epoch: v.GetEpoch(), Feeder: v.GetFeeder(), Sequence: v.GetSequence()}
}

func portToPB(p federation.ServicePort) *pb.ServicePort {
	return &pb.ServicePort{Namespace: p.Service.Namespace, Name: p.Service.Name, Port: uint32(p.Port), Udp: p.Protocol == federation.UDP}
}

// portFromPB rejects what no Service can have, so that a number can't wrap.
func portFromPB(p *pb.ServicePort) (federation.ServicePort, error) {
	n, err := port16(p.GetPort())
	if err != nil {
		return federation.ServicePort{}, fmt.Errorf("service %s/%s: %w", p.GetNamespace(), p.GetName(), err)
	}
	port := federation.ServicePort{Service: federation.ServiceName{Namespace: p.GetNamespace(), Name: p.GetName()}, Port: n}
	if p.GetUdp() {
		port.Protocol = federation.UDP
	}
	return port, nil
}

func port16(n uint32) (uint16, error) {
	if n == 0 || n > 65535 {
		return 0, fmt.Errorf("port %d is out of range", n)
	}
	return uint16(n), nil
}

func peerToPB(p table.Peer) *pb.Peer {
	out := &pb.Peer{Cluster: string(p.Cluster), Region: string(p.Region), TrustDomain: string(p.TrustDomain), Place: placeToPB(p.Place), Drained: p.Drained, Transit: p.Transit}
	for _, g := range p.Gateways {
		out.Gateways = append(out.Gateways, &pb.GatewayAddress{Instance: g.Instance, Address: g.Address, SecondIp: g.SecondIP, Zone: string(g.Zone)})
	}
	return out
}

func peerFromPB(p *pb.Peer) table.Peer {
	out := table.Peer{
		Cluster: federation.ClusterName(p.GetCluster()), Region: federation.Region(p.GetRegion()),
		TrustDomain: federation.TrustDomain(p.GetTrustDomain()), Place: placeFromPB(p.GetPlace()), Drained: p.GetDrained(), Transit: p.GetTransit(),
	}
	for _, g := range p.GetGateways() {
		out.Gateways = append(out.Gateways, federation.GatewayAddress{Instance: g.GetInstance(), Address: g.GetAddress(), SecondIP: g.GetSecondIp(), Zone: federation.Zone(g.GetZone())})
	}
	return out
}

func routeToPB(r table.Route) *pb.Route {
	out := &pb.Route{
		PromiseUs: micros(r.Promise), SilenceTimeoutMs: ageToPB(r.SilenceTimeout), Fence: fenceToPB(r.Fence), Degraded: degradedPolicyToPB(r.Degraded),
		FailureCodes: failureCodesToPB(r.FailureCodes), ConnectionDrain: r.ConnectionDrain.String(),
		Port: portToPB(r.Port), EgressPort: uint32(r.EgressPort), AppProtocol: r.AppProtocol,
		EarlyData: r.EarlyData, Rule: r.Rule, Shed: uint32(r.Shed), Residencies: residenciesToPB(r.Residencies),
		Unsettled: r.Unsettled, Priority: string(r.Priority), Affinity: r.Affinity, Http: httpToPB(r.HTTP), NeedsCallers: r.NeedsCallers,
		HttpRules: convertAll(r.HTTPRules, httpRuleToPB),
	}
	for _, c := range r.Forbidden {
		out.Forbidden = append(out.Forbidden, string(c))
	}
	for _, t := range r.Tiers {
		tier := &pb.Tier{Region: string(t.Region)}
		for _, g := range t.Targets {
			tier.Targets = append(tier.Targets, &pb.Target{Cluster: string(g.Cluster), Weight: g.Weight, LastResort: g.LastResort, Failing: g.Failing, Share: uint32(g.Share)})
		}
		out.Tiers = append(out.Tiers, tier)
	}
	return out
}

func routeFromPB(r *pb.Route) (table.Route, error) {
	port, err := portFromPB(r.GetPort())
	if err != nil {
		return table.Route{}, err
	}
	egress, err := port16(r.GetEgressPort())
	if err != nil {
		return table.Route{}, fmt.Errorf("egress port of %s: %w", port, err)
	}
	out := table.Route{
		Promise: time.Duration(min(r.GetPromiseUs(), maxSlowest)) * time.Microsecond, //nolint:gosec // bounded
		Port:    port, EgressPort: egress, AppProtocol: r.GetAppProtocol(), SilenceTimeout: ageFromPB(r.GetSilenceTimeoutMs()),
		EarlyData: r.GetEarlyData(), Rule: r.GetRule(), Shed: perMille(r.GetShed()), Residencies: residenciesFromPB(r.GetResidencies()),
		Unsettled: r.GetUnsettled(), Priority: federation.Priority(r.GetPriority()), Affinity: r.GetAffinity(), HTTP: httpFromPB(r.GetHttp()),
		NeedsCallers: r.GetNeedsCallers(), Fence: fenceFromPB(r.GetFence()), Degraded: degradedPolicyFromPB(r.GetDegraded()), FailureCodes: failureCodesFromPB(r.GetFailureCodes()),
		HTTPRules: convertAll(r.GetHttpRules(), httpRuleFromPB), ConnectionDrain: federation.ReadConnectionDrain(r.GetConnectionDrain()),
	}
	for _, c := range r.GetForbidden() {
		out.Forbidden = append(out.Forbidden, federation.ClusterName(c))
	}
	for _, t := range completeTiers(r) {
		tier := table.Tier{Region: federation.Region(t.GetRegion())}
		for _, g := range t.GetTargets() {
			tier.Targets = append(tier.Targets, table.Target{
				Cluster: federation.ClusterName(g.GetCluster()), Weight: max(1, g.GetWeight()), LastResort: g.GetLastResort(), Failing: g.GetFailing(), Share: perMille(g.GetShare()),
			})
		}
		out.Tiers = append(out.Tiers, tier)
	}
	return out, nil
}

func servedToPB(s table.Served) *pb.Served {
	return &pb.Served{Port: portToPB(s.Port), Endpoints: s.Endpoints, Drained: s.Drained, Residencies: servedRulesToPB(s),
		ProxyProtocol: s.ProxyProtocol, Limit: s.Limit, Pods: s.Pods, Affinity: s.Affinity, Http: s.HTTP, Check: checkToPB(s.Check), PrimaryCheck: checkToPB(s.PrimaryCheck), Zones: zonesToPB(s.Zones),
		Degraded: podPolicyToPB(s.Degraded), ServiceAddress: s.ServiceAddress, Terminating: s.Terminating}
}

func servedFromPB(s *pb.Served) (table.Served, error) {
	port, err := portFromPB(s.GetPort())
	residencies, fence := servedRulesFromPB(s.GetResidencies())
	return table.Served{Port: port, Endpoints: s.GetEndpoints(), Drained: s.GetDrained(), Residencies: residencies, Fence: fence,
		ProxyProtocol: s.GetProxyProtocol(), Limit: s.GetLimit(), Pods: s.GetPods(), Affinity: s.GetAffinity(), HTTP: s.GetHttp(), Check: checkFromPB(s.GetCheck()), PrimaryCheck: checkFromPB(s.GetPrimaryCheck()),
		Zones: zonesFromPB(s.GetZones()), Degraded: podPolicyFromPB(s.GetDegraded()), ServiceAddress: s.GetServiceAddress(), Terminating: s.GetTerminating()}, err
}

func operatorsToPB(ops []table.Operator) []*pb.Operator {
	var out []*pb.Operator
	for _, o := range ops {
		out = append(out, &pb.Operator{Name: o.Name, GossipAddress: o.GossipAddress, Leader: o.Leader})
	}
	return out
}

func operatorsFromPB(ops []*pb.Operator) []table.Operator {
	var out []table.Operator
	for _, o := range ops {
		out = append(out, table.Operator{Name: o.GetName(), GossipAddress: o.GetGossipAddress(), Leader: o.GetLeader()})
	}
	return out
}

func bundlesToPB(in map[federation.TrustDomain][]byte) map[string][]byte {
	out := make(map[string][]byte, len(in))
	for td, pem := range in {
		out[string(td)] = pem
	}
	return out
}

func bundlesFromPB(in map[string][]byte) map[federation.TrustDomain][]byte {
	out := make(map[federation.TrustDomain][]byte, len(in))
	for td, pem := range in {
		out[federation.TrustDomain(td)] = pem
	}
	return out
}

func tableToPB(t table.Table) *pb.Table {
	out := &pb.Table{
		Version: versionToPB(t.Version), Self: string(t.Self), Federation: t.Federation,
		Bundles: bundlesToPB(t.Bundles), Operators: operatorsToPB(t.Operators), Place: placeToPB(t.Place),
		PolicyAgeMs: ageToPB(t.PolicyAge), NoCallers: t.NoCallers, InstanceId: t.InstanceID, Region: string(t.Region), ServiceHealth: diffHealth(nil, t.ServiceHealth),
		Replicas: replicasToPB(t.Replicas), Transit: t.Transit,
	}
	for _, name := range slices.Sorted(maps.Keys(t.Peers)) {
		out.Peers = append(out.Peers, peerToPB(t.Peers[name]))
	}
	for _, r := range t.Routes {
		out.Routes = append(out.Routes, routeToPB(r))
	}
	for key, r := range t.PodRoutes {
		out.PodRoutes = append(out.PodRoutes, podRouteToPB(key.Pod, r))
	}
	for _, s := range t.Served {
		out.Served = append(out.Served, servedToPB(s))
	}
	for service, rules := range t.Access {
		out.Access = append(out.Access, accessToPB(service, rules))
	}
	return out
}

func tableFromPB(t *pb.Table) (table.Table, error) {
	out := table.Table{
		Version: versionFromPB(t.GetVersion()), Self: federation.ClusterName(t.GetSelf()), Federation: t.GetFederation(),
		Peers:   make(map[federation.ClusterName]table.Peer, len(t.GetPeers())),
		Routes:  make(map[federation.ServicePort]table.Route, len(t.GetRoutes())),
		Served:  make(map[federation.ServicePort]table.Served, len(t.GetServed())),
		Bundles: bundlesFromPB(t.GetBundles()), Operators: operatorsFromPB(t.GetOperators()), Place: placeFromPB(t.GetPlace()),
		PolicyAge: ageFromPB(t.GetPolicyAgeMs()), NoCallers: t.GetNoCallers(), InstanceID: t.GetInstanceId(), Region: federation.Region(t.GetRegion()),
		Replicas: replicasFromPB(t.GetReplicas()), Transit: t.GetTransit(),
	}
	err := errors.Join(fill(&out, t.GetPeers(), t.GetRoutes(), t.GetServed()), fill(&out, nil, t.GetUdpRoutes(), t.GetUdpServed()),
		fill(&out, nil, nil, t.GetGuardedServed()), fillPods(&out, t.GetPodRoutes()))
	fillAccess(&out, t.GetAccess())
	out.ServiceHealth = applyHealth(nil, t.GetServiceHealth(), nil)
	return out, err
}

// fill adds entries to a table whose maps are the caller's own.
func fill(t *table.Table, peers []*pb.Peer, routes []*pb.Route, served []*pb.Served) error {
	for _, p := range peers {
		peer := peerFromPB(p)
		t.Peers[peer.Cluster] = peer
	}
	for _, r := range routes {
		route, err := routeFromPB(r)
		if err != nil {
			return err
		}
		t.Routes[route.Port] = route
	}
	for _, s := range served {
		one, err := servedFromPB(s)
		if err != nil {
			return err
		}
		t.Served[one.Port] = one
	}
	return nil
}

func reportToPB(r table.GatewayReport) *pb.Report {
	out := &pb.Report{
		Instance: r.Instance, Advertise: r.Advertise, Local: r.Local, Applied: versionToPB(r.Applied),
		Draining: r.Draining, TrustErrors: map[string]string{}, LocalIps: r.LocalIPs, Level: uint32(r.Level),
		Looks: looksToPB(r.Looks), Relayed: relayedToPB(r.Relayed), Cpu: cpuToPB(r.CPU), Leased: r.Leased,
	}
	out.Callers, out.Checks = callersToPB(r.Callers), checkResultsToPB(r.Checks)
	out.Paths = make([]*pb.Path, 0, len(r.Paths))
	out.IdentityKey, out.BundlesDigest, out.RetiringTunnels = r.Trust.Key, r.Trust.Bundles, r.Trust.RetiringTunnels
	for _, p := range r.Paths {
		out.Paths = append(out.Paths, &pb.Path{
			Cluster: string(p.Cluster), Address: p.Address, State: string(p.State),
			RttUs: micros(p.RTT), SilenceUs: micros(p.Silence), Cause: p.Cause, Refused: p.Refused,
			JitterUs: micros(p.Jitter), LossPpm: ppm(p.Loss), Hung: p.Hung, Unheard: p.Unheard, Draining: p.Draining,
			Degraded: degradationToPB(p.Degraded), RecentLossPpm: ppm(p.RecentLoss), LagUs: micros(p.Lag),
		})
	}
	for port, reason := range r.FailedPorts {
		out.FailedPorts = append(out.FailedPorts, &pb.FailedPort{Port: portToPB(port), Reason: reason})
	}
	for c, msg := range r.TrustErrors {
		out.TrustErrors[string(c)] = msg
	}
	out.Uses, out.Calls, out.Drills = usesToPB(r.Uses), callsToPB(r.Calls), readingsToPB(r.Drills)
	out.Drills = slices.DeleteFunc(out.Drills, func(d *pb.DrillReading) bool { return d.GetPort().GetUdp() }) // drills measure TCP ports only
	out.Requests, out.Degraded, out.Pairs = requestsToPB(r.Requests), degradedToPB(r.Degraded), pairsToPB(r.Pairs)
	out.Outliers, out.Pools = outliersToPB(r.Outliers), poolsToPB(r.Pools)
	out.Obstacles, out.Faults = obstaclesToPB(r.Obstacles), faultsToPB(r.Faults)
	out.Unsettled = sharesToPB(r.Unsettled, r.Ramps)
	return out
}

func callsToPB(calls map[federation.ServicePort]table.PortCalls) *pb.Calls {
	if calls == nil {
		return nil
	}
	out := &pb.Calls{}
	for _, port := range slices.SortedFunc(maps.Keys(calls), federation.ServicePort.Compare) {
		c := calls[port]
		out.Ports = append(out.Ports, &pb.PortCalls{Port: portToPB(port), Outcomes: c.Outcomes, Failed: c.Failed, SlowestUs: micros(c.Slowest), Late: c.Late,
			Responses: c.Responses, LateResponses: c.LateResponses, SlowestResponseUs: micros(c.SlowestResponse)})
	}
	return out
}

func callsFromPB(in *pb.Calls) (map[federation.ServicePort]table.PortCalls, error) {
	if in == nil {
		return nil, nil
	}
	out := make(map[federation.ServicePort]table.PortCalls, len(in.GetPorts()))
	for _, c := range in.GetPorts() {
		port, err := portFromPB(c.GetPort())
		if err != nil {
			return nil, err
		}
		out[port] = table.PortCalls{
			Outcomes: c.GetOutcomes(), Failed: min(c.GetFailed(), c.GetOutcomes()),
			Slowest:   time.Duration(min(c.GetSlowestUs(), maxSlowest)) * time.Microsecond, //nolint:gosec // bounded
			Late:      min(c.GetLate(), c.GetOutcomes()),
			Responses: c.GetResponses(), LateResponses: min(c.GetLateResponses(), c.GetResponses()), SlowestResponse: latencyFromPB(c.GetSlowestResponseUs()),
		}
	}
	return out, nil
}

// maxSlowest, in microseconds, bounds what a gateway can claim: an hour.
const maxSlowest = 3_600_000_000

func usesToPB(uses map[federation.ServicePort]table.PortUse) *pb.Uses {
	if uses == nil {
		return nil
	}
	out := &pb.Uses{}
	for _, port := range slices.SortedFunc(maps.Keys(uses), federation.ServicePort.Compare) {
		u := uses[port]
		out.Ports = append(out.Ports, &pb.PortUse{Port: portToPB(port), InFlight: u.InFlight, Ended: u.Ended, Failed: u.Failed})
	}
	return out
}

func usesFromPB(in *pb.Uses) (map[federation.ServicePort]table.PortUse, error) {
	if in == nil {
		return nil, nil
	}
	out := make(map[federation.ServicePort]table.PortUse, len(in.GetPorts()))
	for _, u := range in.GetPorts() {
		port, err := portFromPB(u.GetPort())
		if err != nil {
			return nil, err
		}
		out[port] = table.PortUse{InFlight: u.GetInFlight(), Ended: u.GetEnded(), Failed: min(u.GetFailed(), u.GetEnded())}
	}
	return out, nil
}

func reportFromPB(r *pb.Report) (table.GatewayReport, error) {
	out := table.GatewayReport{
		Instance: r.GetInstance(), Advertise: r.GetAdvertise(), Local: r.GetLocal(),
		Applied: versionFromPB(r.GetApplied()), Draining: r.GetDraining(), LocalIPs: r.GetLocalIps(), Level: federation.Level(r.GetLevel()),
		Callers: callersFromPB(r.GetCallers()), Looks: looksFromPB(r.GetLooks()), CPU: cpuFromPB(r.GetCpu()), Pairs: pairsFromPB(r.GetPairs()),
		Outliers: outliersFromPB(r.GetOutliers()), Pools: poolsFromPB(r.GetPools()), Leased: r.GetLeased(),
	}
	out.Paths = slices.Grow(out.Paths, len(r.GetPaths()))
	for _, p := range r.GetPaths() {
		out.Paths = append(out.Paths, table.PathReport{
			Cluster: federation.ClusterName(p.GetCluster()), Address: p.GetAddress(), State: table.PathState(p.GetState()),
			RTT: time.Duration(p.GetRttUs()) * time.Microsecond, Silence: time.Duration(p.GetSilenceUs()) * time.Microsecond,
			Cause: p.GetCause(), Refused: p.GetRefused(),
			Jitter: time.Duration(p.GetJitterUs()) * time.Microsecond, Loss: float64(min(p.GetLossPpm(), million)) / million,
			Hung: p.GetHung(), Unheard: p.GetUnheard(), Draining: p.GetDraining(), Degraded: degradationFromPB(p.GetDegraded()),
			RecentLoss: float64(min(p.GetRecentLossPpm(), million)) / million, Lag: span(p.GetLagUs()),
		})
	}
	out.Checks, out.Relayed = checkResultsFromPB(r.GetChecks()), relayedFromPB(r.GetRelayed())
	out.Trust = table.TrustReport{Key: r.GetIdentityKey(), Bundles: r.GetBundlesDigest(), RetiringTunnels: r.GetRetiringTunnels()}
	for _, f := range r.GetFailedPorts() {
		port, err := portFromPB(f.GetPort())
		if err != nil {
			return out, err
		}
		if out.FailedPorts == nil {
			out.FailedPorts = map[federation.ServicePort]string{}
		}
		out.FailedPorts[port] = f.GetReason()
	}
	for c, msg := range r.GetTrustErrors() {
		if out.TrustErrors == nil {
			out.TrustErrors = map[federation.ClusterName]string{}
		}
		out.TrustErrors[federation.ClusterName(c)] = msg
	}
	out.Obstacles, out.Faults = obstaclesFromPB(out.Instance, r.GetObstacles()), faultsFromPB(out.Instance, r.GetFaults())
	var errs [6]error
	unsettled := r.GetUnsettled()
	out.Unsettled, errs[3] = sharesFromPB(unsettled)
	out.Ramps = rampsFromPB(unsettled)
	out.Uses, errs[0] = usesFromPB(r.GetUses())
	out.Calls, errs[1] = callsFromPB(r.GetCalls())
	out.Drills, errs[2] = readingsFromPB(r.GetDrills())
	out.Requests, errs[4] = requestsFromPB(r.GetRequests())
	out.Degraded, errs[5] = degradedFromPB(r.GetDegraded())
	return out, errors.Join(errs[:]...)
}

func micros(d time.Duration) uint64 { return uint64(max(0, d).Microseconds()) }

const million = 1_000_000

func ppm(ratio float64) uint32 { return uint32(min(max(ratio, 0), 1) * million) }
