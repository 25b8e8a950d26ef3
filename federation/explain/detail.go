package explain

// The details that the gateways' counts give.
const (
	// With CausePodsFail: the pods' own status says failure, or they fail before or during an answer.
	DetailServerError       Detail = "ServerError"
	DetailConnectionRefused Detail = "ConnectionRefused"
	DetailConnectTimeout    Detail = "ConnectTimeout"
	DetailPodUnreachable    Detail = "PodUnreachable"
	DetailNotHTTP           Detail = "NotHTTP"
	DetailConnectionReset   Detail = "ConnectionReset"
	DetailResponseBrokenOff Detail = "ResponseBrokenOff"

	// DetailSomePods goes with any cause of the pods: only some of a cluster's pods have it.
	DetailSomePods Detail = "SomePods"
	// DetailTimeout goes with CauseRule, CausePodsHang or CauseLinkSlow: a configured timeout ends the calls.
	DetailTimeout Detail = "Timeout"

	// With CausePodsReject: the group of the status.
	DetailUnauthorized Detail = "Unauthorized"
	DetailThrottled    Detail = "Throttled"
	DetailNotFound     Detail = "NotFound"
	DetailRedirected   Detail = "Redirected"
	DetailRejected     Detail = "Rejected"

	// With CauseRule.
	DetailNoMatchingRule  Detail = "NoMatchingRule"
	DetailInvalidRoute    Detail = "InvalidRoute"
	DetailNotServed       Detail = "NotServed"
	DetailConnectionLimit Detail = "ConnectionLimit"
	DetailCircuitBreaker  Detail = "CircuitBreaker"

	// DetailConnectionsBusy goes with CauseNone: open connections are in use, and gateways cannot read them.
	DetailConnectionsBusy Detail = "ConnectionsBusy"
)
