package v1alpha1

// Names with which an ordinary Service stands for an import, and a service has a health path.
const (
	// AnnotationImport, on a Service, binds it to the ServiceImport of that name in its namespace.
	// Causeway adds EndpointSlices that lead to the gateways. Without a selector all calls take
	// them; with one, only while none of its pods is ready. A binding that cannot work changes
	// nothing, and is a Warning event on the Service.
	AnnotationImport = GroupName + "/import"

	// AnnotationEndpointsFrom, on a ServiceExport, names another Service of the namespace whose
	// endpoints serve the export. Ports are matched by number and protocol. If that cannot work the
	// export has no endpoints, and its condition ServiceSupported says why.
	AnnotationEndpointsFrom = GroupName + "/endpoints-from"

	// LabelHealthPath, on a ServiceExport, with the value "true", makes this cluster's gateways
	// answer load balancers' health checks for the service. It is a label because other clusters
	// see an export's labels.
	LabelHealthPath = GroupName + "/health-path"

	// LabelFenced, with the value "true", is on a ServiceImport whose service has an active cluster. No pod
	// has it, so in the selector of a bound Service it keeps that from selecting any.
	LabelFenced = GroupName + "/fenced"
)

// ConditionCallersFenced is on a RoutingPolicy with an active cluster, and only while it is False: a Service
// in an exporting cluster leads callers to its pods past the gateways.
const ConditionCallersFenced = "CallersFenced"

// Reasons of ConditionCallersFenced.
const (
	// ReasonBoundSelector: a Service that is bound to a target has a selector, or other endpoints of its own.
	ReasonBoundSelector = "BoundSelector"
	// ReasonUnboundService: an exported Service has endpoints of its own, and is not bound to its import.
	ReasonUnboundService = "UnboundService"
	// ReasonDirectConnections: callers may still hold connections to pods that they made before the binding, or in a fallback or a bypass.
	ReasonDirectConnections = "DirectConnections"
)
