package v1alpha1

// The annotations of a ServiceExport that ask for a health check. This cluster's gateways run it
// against the export's endpoints, and its result holds for all of the Service's ports. What cannot
// be read changes nothing; the condition HealthCheckValid tells.
const (
	// AnnotationHealthCheck is the protocol: HTTP, HTTPS, GRPC, TCP, PostgreSQL, MySQL or Redis.
	AnnotationHealthCheck = GroupName + "/health-check"
	// AnnotationHealthCheckPort is the name or number of a TCP port of the Service, or the number of another port of the pods.
	// Default: the Service's only TCP port.
	AnnotationHealthCheckPort = GroupName + "/health-check-port"
	// AnnotationHealthCheckPath is the path and query of an HTTP or HTTPS check. Default "/".
	AnnotationHealthCheckPath = GroupName + "/health-check-path"
	// AnnotationHealthCheckService is the name that a GRPC check asks about. Default: the whole server.
	AnnotationHealthCheckService = GroupName + "/health-check-service"
	// AnnotationHealthCheckInterval is a duration from 500ms to 5m. Default 1s.
	AnnotationHealthCheckInterval = GroupName + "/health-check-interval"
	// AnnotationHealthCheckSend is the bytes that a TCP check sends, with escapes such as \r, \n and \x00.
	AnnotationHealthCheckSend = GroupName + "/health-check-send"
	// AnnotationHealthCheckExpect is the bytes that the answer to a TCP check must contain, with the same escapes.
	AnnotationHealthCheckExpect = GroupName + "/health-check-expect"

	// AnnotationPrimaryCheck is the protocol of a second check, which only the primary of a database passes: HTTP, HTTPS,
	// GRPC, TCP or Redis. A promotion opens the cluster only when a pod passes it. The other annotations of this check
	// begin with its name, and end like those of the health check.
	AnnotationPrimaryCheck = GroupName + "/primary-check"
)

// The conditions of a ServiceExport that asks for a health check. Both are warnings: the export serves on.
const (
	// ConditionHealthCheckValid says whether the annotations are in force.
	// True: HealthCheckConfigured. False: InvalidAnnotation.
	ConditionHealthCheckValid = GroupName + "/HealthCheckValid"
	// ConditionHealthCheckPassing is the result of the check that is in force.
	// True: EndpointsPassing. False: EndpointsFailing. Unknown: Pending.
	ConditionHealthCheckPassing = GroupName + "/HealthCheckPassing"

	// ConditionPrimaryCheckValid is ConditionHealthCheckValid for the primary check.
	ConditionPrimaryCheckValid = GroupName + "/PrimaryCheckValid"

	// ReasonHealthCheckConfigured says that gateways are told to run the check that the message describes.
	ReasonHealthCheckConfigured = "HealthCheckConfigured"
	// ReasonEndpointsPassing says that every endpoint passes.
	ReasonEndpointsPassing = "EndpointsPassing"
	// ReasonEndpointsFailing says that at least one endpoint fails. The message has the count and one cause.
	ReasonEndpointsFailing = "EndpointsFailing"
)
