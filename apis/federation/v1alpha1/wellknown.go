package v1alpha1

// Annotations, labels and names that Causeway reads or writes. They are part of
// the API: renaming one breaks clusters that run an older version.
const (
	// AnnotationEgressPorts, on a ServiceImport, keeps the egress ports that the
	// leader allotted: "53=20001,53/UDP=20002". Users should not change it; a value
	// that cannot be read is replaced by a new allotment, with an event.
	AnnotationEgressPorts = GroupName + "/egress-ports"

	// AnnotationExportedKeys, on a ServiceImport, lists the labels and annotations that came from
	// the oldest export, so that they are removed when it no longer has them.
	AnnotationExportedKeys = GroupName + "/exported-keys"

	// LabelHeadlessImport, on a Service or an EndpointSlice, names the headless ServiceImport
	// that it was made for.
	LabelHeadlessImport = GroupName + "/headless-import"

	// LabelPodCluster and LabelPodName, on a Service, name the pod of a headless import that it
	// leads to. The Service keeps that pod's egress ports in AnnotationEgressPorts.
	LabelPodCluster = GroupName + "/pod-cluster"
	LabelPodName    = GroupName + "/pod-name"

	// AnnotationPodHostname is "true" on the Service of a pod that has a hostname, and so may
	// come back under it. AnnotationPodAbsentSince says since when its cluster has not listed it.
	AnnotationPodHostname    = GroupName + "/pod-hostname"
	AnnotationPodAbsentSince = GroupName + "/pod-absent-since"

	// AnnotationEarlyData, on a ServiceExport, with the value "Allow", permits the
	// client's first bytes to be sent before a remote endpoint accepted, and to be
	// sent again elsewhere after a failure. Any other value means no.
	AnnotationEarlyData = GroupName + "/early-data"

	// EarlyDataAllow is the one value of AnnotationEarlyData with an effect.
	EarlyDataAllow = "Allow"

	// AnnotationProxyProtocol, on a ServiceExport, with the value "v2", makes this cluster's
	// gateways begin each connection to the service's endpoints with a PROXY protocol header
	// (version 2) that names the client. The endpoints must expect it. Any other value means
	// no.
	AnnotationProxyProtocol = GroupName + "/proxy-protocol"

	// ProxyProtocolV2 is the one value of AnnotationProxyProtocol with an effect.
	ProxyProtocolV2 = "v2"

	// AnnotationHTTP, on a ServiceExport, with the value "Passthrough", makes gateways carry
	// the service's connections unread, whatever the appProtocol of its ports: imports get
	// none. Any other value means that http, h2c and grpc are routed request by request.
	AnnotationHTTP = GroupName + "/http"

	// HTTPPassthrough is the one value of AnnotationHTTP with an effect.
	HTTPPassthrough = "Passthrough"

	// AnnotationEndpointWeight, on a ServiceExport, is the capacity of one ready endpoint
	// in units that the federation's clusters agree on: a whole number from 1 to 10000.
	// The export's capacity is the sum over the ready ones. Default 1: endpoints count
	// alike. What cannot be read changes nothing; the condition CapacityValid tells.
	AnnotationEndpointWeight = GroupName + "/endpoint-weight"

	// AnnotationEndpointConnections, on a ServiceExport, is how many connections one
	// endpoint bears at a time: a whole number from 1 to 1000000. Without it the load of
	// the export is unknown, and causes no load shedding. What cannot be read changes
	// nothing; the condition CapacityValid tells.
	AnnotationEndpointConnections = GroupName + "/endpoint-connections"

	// AnnotationAllowedRegions, on a ServiceExport, and the three that follow are where the
	// service's bytes may go, as the residency of a RoutingPolicy: 1 to 16 names that look
	// like label values, with commas between them. They bind all exports of the service,
	// beside all policies that do. One that cannot be read closes the service to all
	// clusters; the conditions Ready and CapacityValid tell.
	AnnotationAllowedRegions = GroupName + "/allowed-regions"

	// AnnotationDeniedRegions lists regions that they may not go to or come from.
	AnnotationDeniedRegions = GroupName + "/denied-regions"

	// AnnotationAllowedJurisdictions is as AnnotationAllowedRegions, for example "EU,CH".
	AnnotationAllowedJurisdictions = GroupName + "/allowed-jurisdictions"

	// AnnotationDeniedJurisdictions is as AnnotationDeniedRegions.
	AnnotationDeniedJurisdictions = GroupName + "/denied-jurisdictions"
	// AnnotationSkipValidation, set to "true", exempts an object from the admission policies on places.
	AnnotationSkipValidation = GroupName + "/skip-validation"

	// AnnotationRolloutHold, on a RoutingPolicy, with the value "true", lets no further
	// wave of its rollout begin; what holds stays. `causewayctl rollout pause` sets it.
	AnnotationRolloutHold = GroupName + "/rollout-hold"

	// AnnotationRolloutUndo, on a RoutingPolicy, "<from>/<to>", brings generation <to> of
	// its history into force everywhere at once, for as long as <from> is the object's
	// metadata.generation. What is not in the history changes nothing; Accepted tells.
	// `causewayctl rollout undo` sets it.
	AnnotationRolloutUndo = GroupName + "/rollout-undo"

	// AnnotationReset, on a RoutingPolicy, adds settings to spec.reset, separated by commas. It can be set before an
	// upgrade, while the CRD still lacks that field.
	AnnotationReset = GroupName + "/reset"

	// AnnotationHoldsRequest, on a RoutingPolicy with spec.failback, has the operator list the namespace's holds in
	// status.failback.holds, with this value. `causewayctl failback` sets it where it may not ask the operator itself.
	AnnotationHoldsRequest = GroupName + "/holds-request"

	// Finalizer is set on MeshFederation, ServiceExport and RoutingPolicy, so that
	// what was published is withdrawn before the object goes.
	Finalizer = GroupName + "/withdraw"

	// LabelManagedBy marks every object that Causeway created. Objects of the same
	// name without it belong to somebody else and are left alone.
	LabelManagedBy = "app.kubernetes.io/managed-by"

	// ManagedBy is the value of LabelManagedBy, and of
	// endpointslice.kubernetes.io/managed-by.
	ManagedBy = "causeway.dev"

	// LabelGatewayInstance, on a Service in SystemNamespace, says that the Service
	// exposes the gateway replica of that name to other clusters: a LoadBalancer with
	// its own address, a NodePort with that of the replica's node.
	LabelGatewayInstance = GroupName + "/gateway-instance"

	// LabelOrigin, on an EffectivePolicy, names the cluster that authored it.
	LabelOrigin = GroupName + "/origin"

	// SystemNamespace is where Causeway's own objects live.
	SystemNamespace = "causeway-system"

	// CertificateOperator and CertificateGateway name the cert-manager Certificates,
	// and the Secrets they fill, of the two roles.
	CertificateOperator = "causeway-operator"
	CertificateGateway  = "causeway-gateway"
)

// Egress ports are allotted from this range, one per imported service port and
// the same on every gateway of a cluster: at most 10,000 imported service ports.
// It lies below the ephemeral range that Linux uses (32768 and up).
const (
	EgressPortMin = 20000
	EgressPortMax = 29999
)

// ConditionRouted, of a ServiceImport, says where this cluster's calls go now, and why.
const ConditionRouted = "Routed"

// The reasons of ConditionRouted. It is False with the last two.
const (
	// ReasonAsPlanned says that no exporter has a fault or is drained.
	ReasonAsPlanned = "AsPlanned"
	// ReasonClusterImpaired says that one has, and that calls are still served.
	ReasonClusterImpaired = "ClusterImpaired"
	// ReasonCallsFail says that calls stay at a cluster that fails them, or are shed.
	ReasonCallsFail = "CallsFail"
	// ReasonNoEligibleCluster says that no cluster can take them.
	ReasonNoEligibleCluster = "NoEligibleCluster"
)

// ConditionCallsHealthy, of a ServiceImport, says why this cluster's calls are slow or fail. It is True with the reason
// NoCauseFound, Unknown with Undecided, and otherwise False with the cause as its reason. It is rewritten only when the
// cause changes, so its figures are those of its lastTransitionTime.
const ConditionCallsHealthy = "CallsHealthy"

// ReasonResidencyConflict is a reason of a ServiceExport's condition Conflict: one export's residency forbids the cluster of another.
const ReasonResidencyConflict = "ResidencyConflict"
