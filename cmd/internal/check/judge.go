package check

import (
	"slices"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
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
	errorBudget       id = "error-budget"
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
		checkBeforeInstall(j, &r)
		return r
	}
	r.add("Kubernetes", append([]Result{checkKubernetesVersion(j), checkCRDs(j), checkCertManager(j)}, checkRivals(j)...))
	r.add("Processes", append([]Result{checkPods(j, operators, "operator", f.Operators), checkLeader(j), checkPods(j, gateways, "gateway", f.Gateways), checkVersions(j)}, checkGatewayCPU(j)...))
	if j.federation == nil && f.Federations.Err == nil {
		r.add("Federation", checkMembership(j))
		return r // all else would only repeat that
	}
	r.add("Certificates", slices.Concat([]Result{checkIssuer(j)}, checkAdmittedRoot(j), checkIdentities(j), checkExpiry(j)))
	r.add("Federation", checkMembership(j))
	r.add("Clocks", append([]Result{checkLocalClock(j)}, checkClockSkew(j)...))
	r.add("DNS", append(checkDNS(j), checkDNSShutdown(j)...))
	if j.DNSQuery.Err == nil {
		r.add("Nodes", NodeNetwork(j.DNSQuery.Value.Nodes))
	}
	r.add("Links", checkLinks(j))
	r.add("Bound Services", checkBindings(j))
	r.add("Exports", checkSharedPods(j))
	r.add("Annotations", checkAnnotations(j))
	r.add("Traffic", slices.Concat(checkDrills(j), checkCallerIdentity(j), checkCalls(j), checkDegradedTargets(j), checkErrorBudgets(j), checkFailedDestinations(j), checkHolds(j), checkHTTPRules(j), checkResidencyGaps(j)))
	r.add("Active clusters", append(checkFences(j), checkDirectConnections(j)...))
	r.Notes = []string{
		"Links from other clusters are as those clusters report them. Their versions, certificates and DNS are not visible here: run the check in each.",
	}
	if j.DNSQuery.Err == nil && j.DNSQuery.Value.Reason == "" && len(j.DNS.Value) > 0 {
		r.Notes = append(r.Notes, "DNS is checked by its configuration only: an operator outside a pod sends no query.")
	}
	if f.Service != nil {
		r.add("Service "+plain(f.Service.Name.String()), checkService(j))
		r.Diagnoses = diagnoseService(j, &r)
		r.Notes = append(r.Notes, "No call is made to the service, so a NetworkPolicy that blocks its clients goes unnoticed.")
	}
	return r
}

// peers are the other members, as the leading operator sees them.
func (j judge) peers() []explain.Member {
	return slices.DeleteFunc(slices.Clone(j.Status.Value.Members), func(m explain.Member) bool { return m.Self })
}

// dialsOut says whether this cluster only dials out.
func (j judge) dialsOut() bool {
	return slices.ContainsFunc(j.Status.Value.Members, func(m explain.Member) bool { return m.Self && dialsOutOnly(m.Gateways) })
}

// usesAdmissions says whether the cluster has joined by a token, or is a founder: an author with a trust domain of its own.
func (j judge) usesAdmissions() bool {
	if j.federation == nil {
		return false
	}
	spec := j.federation.Spec
	return spec.Join != nil || len(spec.Members) > 0 || spec.Authority != nil && slices.Contains(spec.Authority.Authors, api.ClusterName(spec.Cluster.Name)) &&
		spec.TrustDomain == string(federation.ClusterTrustDomain(spec.Federation, federation.ClusterName(spec.Cluster.Name)))
}

func (j judge) concerns(service string) bool {
	return j.Service == nil || j.Service.Name.String() == service
}
