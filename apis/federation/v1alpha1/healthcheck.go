package v1alpha1

// The annotations of a ServiceExport that ask for a health check. This cluster's gateways run it
// against the export's endpoints, and its result holds for all of the Service's ports. What cannot
// be read changes nothing; the condition HealthCheckValid tells.
const (
	// AnnotationHealthCheck is the protocol: HTTP, HTTPS or GRPC.
	AnnotationHealthCheck = GroupName + "/health-check"
	// AnnotationHealthCheckPort is the name or number of a TCP port of the Service. Default: its only one.
	AnnotationHealthCheckPort = GroupName + "/health-check-port"
	// AnnotationHealthCheckPath is the path and query of an HTTP or HTTPS check. Default "/".
	AnnotationHealthCheckPath = GroupName + "/health-check-path"
	// AnnotationHealthCheckService is the name that a GRPC check asks about. Default: the whole server.
	AnnotationHealthCheckService = GroupName + "/health-check-service"
	// AnnotationHealthCheckInterval is a duration from 500ms to 5m. Default 1s.
	AnnotationHealthCheckInterval = GroupName + "/health-check-interval"
)

// The conditions of a ServiceExport that asks for a health check. Both are warnings: the export serves on.
const (
	// ConditionHealthCheckValid says whether the annotations are in force.
	// True: HealthCheckConfigured. False: InvalidAnnotation.
	ConditionHealthCheckValid = GroupName + "/HealthCheckValid"
	// ConditionHealthCheckPassing is the result of the check that is in force.
	// True: EndpointsPassing. False: EndpointsFailing. Unknown: Pending.
	ConditionHealthCheckPassing = GroupName + "/HealthCheckPassing"

	// ReasonHealthCheckConfigured says that gateways are told to run the check that the message describes.
	ReasonHealthCheckConfigured = "HealthCheckConfigured"
	// ReasonEndpointsPassing says that every endpoint passes.
	ReasonEndpointsPassing = "EndpointsPassing"
	// ReasonEndpointsFailing says that at least one endpoint fails. The message has the count and one cause.
	ReasonEndpointsFailing = "EndpointsFailing"
)
