package v1alpha1

// Reasons that Causeway adds to the conditions of the MCS kinds; all others are
// mcs-api's own constants.
const (
	// ConditionProtocolsSupported, on a ServiceExport and a ServiceImport, is a warning: False
	// names ports that gateways do not carry. The other ports of the same service still are.
	// An import has it only while it is False.
	// True: TCPOnly, TCPAndUDP. False: UnsupportedProtocol.
	ConditionProtocolsSupported = GroupName + "/ProtocolsSupported"

	// ConditionServiceSupported, on a ServiceExport, is a warning: False names each field and
	// endpoint of the Service that its imports do not honor, and what happens instead.
	// True: Supported. False: UnsupportedField, UnreachableEndpoints, TooManyPods,
	// InvalidExportedMetadata; several are joined by commas.
	ConditionServiceSupported = GroupName + "/ServiceSupported"

	// ReasonSupported: imports behave as the Service does.
	ReasonSupported = "Supported"
	// ReasonUnsupportedField: a field of the Service has no effect on traffic through imports.
	ReasonUnsupportedField = "UnsupportedField"
	// ReasonUnreachableEndpoints: gateways cannot dial some endpoints, which are not counted.
	ReasonUnreachableEndpoints = "UnreachableEndpoints"
	// ReasonTooManyPods: a headless Service has more pods in this cluster than are published.
	ReasonTooManyPods = "TooManyPods"
	// ReasonInvalidExportedMetadata: an exported label or annotation is invalid, reserved or
	// beyond the limits, and is left out.
	ReasonInvalidExportedMetadata = "InvalidExportedMetadata"

	// ConditionCapacityValid, on a ServiceExport, is a warning: False names an annotation
	// on the capacity of its endpoints that cannot be read, and the value that stays in
	// force: the last one that this operator could read, or the default; or another
	// annotation with a value that has no effect, or one on residency that cannot be read or
	// names a place where no cluster stands. The export is published all the same.
	// True: CapacityDefault, CapacityStated. False: InvalidAnnotation.
	ConditionCapacityValid = GroupName + "/CapacityValid"

	// ReasonCapacityDefault: nothing is stated; each endpoint weighs 1, and the load is unknown.
	ReasonCapacityDefault = "CapacityDefault"
	// ReasonCapacityStated: what the annotations state is in force.
	ReasonCapacityStated = "CapacityStated"
	// ReasonInvalidAnnotation: an annotation is out of its bounds, no number, or without effect.
	// Of Ready: one on residency cannot be read, and until it can, no cluster may call the service.
	ReasonInvalidAnnotation = "InvalidAnnotation"

	// ReasonTCPOnly: every port of the service is TCP, and is carried.
	ReasonTCPOnly = "TCPOnly"
	// ReasonTCPAndUDP: every port of the service is carried, and at least one is UDP.
	ReasonTCPAndUDP = "TCPAndUDP"
	// ReasonUnsupportedProtocol: a port is SCTP, or is UDP where the service is headless.
	// Of Ready when no port of the service is carried.
	ReasonUnsupportedProtocol = "UnsupportedProtocol"

	// ReasonTooManyPorts, of Ready on a ServiceExport: this cluster would export more than 1,000 service
	// ports. A new export is not published, and a published one keeps its earlier ports.
	ReasonTooManyPorts = "TooManyPorts"

	// ReasonEgressPortUnavailable, of Ready on a ServiceImport: a gateway could not
	// open the port allotted; the message names gateway, port and cause.
	ReasonEgressPortUnavailable = "EgressPortUnavailable"
	// ReasonEgressPortsExhausted, of Ready on a ServiceImport: all 10,000 egress ports
	// are taken. Imports that have theirs are not touched.
	ReasonEgressPortsExhausted = "EgressPortsExhausted"
	// ReasonWriteRefused, of Ready on a ServiceImport: the API server refuses a Service or an
	// EndpointSlice that the import needs, for example because of a ResourceQuota.
	ReasonWriteRefused = "WriteRefused"
	// ReasonResidencyForbids, of Ready on a headless ServiceImport: a residency keeps this cluster
	// from every cluster that exports the service.
	ReasonResidencyForbids = "ResidencyForbids"
	// ReasonNotManaged, of Ready on a ServiceImport or in an event: an object of this
	// name exists that Causeway did not create; it is left alone.
	ReasonNotManaged = "NotManaged"
)
