package check

import (
	"slices"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// The checks. Scripts select results by these names, so they never change.
const (
	kubernetesVersion id = "kubernetes-version"
	crds              id = "crds"
	certManager       id = "cert-manager"
	permissions       id = "permissions"
	notInstalled      id = "not-installed"
	storeSecret       id = "store-secret"
	operators         id = "operators"
	leader            id = "leader"
	gateways          id = "gateways"
	versions          id = "versions"
	meshFederation    id = "meshfederation"
	admission         id = "admission"
	clusterName       id = "cluster-name"
	store             id = "store"
	gossip            id = "gossip"
	gatewayFeed       id = "gateway-feed"
	agreement         id = "agreement"
	locations         id = "locations"
	regionLoss        id = "region-loss"
	reference         id = "reference"
	declaredMembers   id = "declared-members"
	issuer            id = "issuer"
	identity          id = "identity"
	ownRoot           id = "root"
	expiry            id = "expiry"
	localClock        id = "local-clock"
	clockSkew         id = "clock-skew"
	dns               id = "dns"
	dnsShutdown       id = "dns-shutdown"
	nodeNetwork       id = "node-network"
	otherMCS          id = "other-mcs"
	trust             id = "trust"
	link              id = "link"
	linkLoss          id = "link-loss"
	gatewayIsolated   id = "gateway-isolated"
	gatewayCPU        id = "gateway-cpu"
	linkDegraded      id = "link-degraded"
	degraded          id = "degraded"
	calls             id = "calls"
	residencyGap      id = "residency-gap"
	callerIdentity    id = "caller-identity"
	runningDrill      id = "drill"
	linkSlow          id = "link-slow"
	destination       id = "destination"
	failbackHold      id = "failback-hold"
	httpRule          id = "http-rule"
	peerOperator      id = "peer-operator"
	binding           id = "binding"
	directConnections id = "direct-connections"
	annotations       id = "annotations"
	secondExport      id = "second-export"
	activeCluster     id = "active-cluster"
	fenceSafe         id = "fence-safe"
	serviceExport     id = "service-export"
	serviceImport     id = "service-import"
	serviceName       id = "service-name"
	serviceGateways   id = "service-gateways"
	servicePeers      id = "service-peers"
	serviceProtocol   id = "service-protocol"
	serviceRoute      id = "service-route"
	servicePods       id = "service-pods"
)

// judge is the facts with what several checks conclude from them.
type judge struct {
	*Facts
	// federation is nil if there is none, or if it could not be read.
	federation *api.MeshFederation
	// leaderless: it is known that no operator leads, so the MeshFederation's status is old.
	leaderless bool
}

// Judge runs the checks. Groups come in the order of their dependence: the first failure is the one to fix first.
func Judge(f *Facts) Report {
	j := judge{Facts: f, federation: f.Federation(), leaderless: f.Leaderless()}
	var r Report
	if j.federation != nil {
		r.Cluster, r.Federation = plain(j.federation.Spec.Cluster.Name), plain(j.federation.Spec.Federation)
	}
	if f.Pre {
		j.beforeInstall(&r)
		return r
	}
	r.add("Kubernetes", append([]Result{j.kubernetesVersion(), j.crds(), j.certManager()}, j.rivals()...))
	r.add("Processes", append([]Result{j.pods(operators, "operator", f.Operators), j.leader(), j.pods(gateways, "gateway", f.Gateways), j.versions()}, j.gatewayCPU()...))
	if j.federation == nil && f.Federations.Err == nil {
		r.add("Federation", j.membership())
		return r // all else would only repeat that
	}
	r.add("Certificates", slices.Concat([]Result{j.issuer()}, j.admittedRoot(), j.identities(), j.expiry()))
	r.add("Federation", j.membership())
	r.add("Clocks", append([]Result{j.localClock()}, j.clockSkew()...))
	r.add("DNS", append(j.dns(), j.dnsShutdown()...))
	if j.DNSQuery.Err == nil {
		r.add("Nodes", NodeNetwork(j.DNSQuery.Value.Nodes))
	}
	r.add("Links", j.links())
	r.add("Bound Services", j.bindings())
	r.add("Exports", j.sharedPods())
	r.add("Annotations", j.nearMisses())
	r.add("Traffic", slices.Concat(j.drills(), j.callerIdentity(), j.calls(), j.degradedTargets(), j.failedDestinations(), j.holds(), j.httpRules(), j.residencyGaps()))
	r.add("Active clusters", append(j.fences(), j.directConnections()...))
	r.Notes = []string{
		"Links from other clusters are as those clusters report them. Their versions, certificates and DNS are not visible here: run the check in each.",
	}
	if j.DNSQuery.Err == nil && j.DNSQuery.Value.Reason == "" && len(j.DNS.Value) > 0 {
		r.Notes = append(r.Notes, "DNS is checked by its configuration only: an operator outside a pod sends no query.")
	}
	if f.Service != nil {
		r.add("Service "+plain(f.Service.Name.String()), j.service())
		r.Diagnoses = j.diagnoses(&r)
		r.Notes = append(r.Notes, "No call is made to the service, so a NetworkPolicy that blocks its clients goes unnoticed.")
	}
	return r
}
