package explain

import (
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
)

// HTTP is the timeouts and retries of one port's requests, with the defaults filled in.
type HTTP struct {
	// TimeoutMS 0 is no bound; PerTryTimeoutMS 0 leaves the bound to the gateway.
	TimeoutMS       float64     `json:"timeoutMs,omitempty"`
	PerTryTimeoutMS float64     `json:"perTryTimeoutMs,omitempty"`
	Retries         HTTPRetries `json:"retries"`
	// Reads are the calls that are declared to change nothing. Session is the header or cookie that tells a user, in words.
	Reads   []string `json:"reads,omitempty"`
	Session string   `json:"session,omitempty"`
	// NotRetried names a failure of the declared reads that gateways do not retry.
	NotRetried string `json:"notRetried,omitempty"`
	// NoEffect says why gateways do not apply them to this port; it is empty where they do.
	NoEffect string `json:"noEffect,omitempty"`
}

// HTTPRetries says when an idempotent request is sent again.
type HTTPRetries struct {
	Attempts  int     `json:"attempts"`
	Codes     []int   `json:"codes"`
	BackoffMS float64 `json:"backoffMs,omitempty"`
}

// A gateway cannot tell a unary call from a stream, whose client may be waiting for the headers. So it never holds them back.
const unavailableAfterHeaders = "a gRPC call whose server sends its headers first and Unavailable in a trailer, because the caller already has the headers; " +
	"have the server fail before it sends them"

// httpOf is nil for a port that carries no HTTP and whose policy sets nothing for HTTP.
func httpOf(policy federation.HTTPPolicy, noEffect string) *HTTP {
	if noEffect != "" && policy.IsDefault() {
		return nil
	}
	retries := policy.EffectiveRetries()
	var reads []string
	notRetried := ""
	for _, read := range policy.Reads.All() {
		if reads = append(reads, read.String()); read.Service != "" {
			notRetried = unavailableAfterHeaders
		}
	}
	return &HTTP{
		TimeoutMS: Millis(policy.Timeout), PerTryTimeoutMS: Millis(policy.PerTryTimeout), NoEffect: noEffect,
		Reads: reads, NotRetried: notRetried, Session: policy.Session.String(),
		Retries: HTTPRetries{Attempts: retries.Attempts, Codes: append([]int{}, retries.Codes...), BackoffMS: Millis(retries.Backoff)},
	}
}

// whyNotHTTP says why gateways do not read the requests of a port; it is empty if they do.
func whyNotHTTP(port federation.ServicePort, appProtocol string, headless bool) string {
	switch {
	case headless:
		return "the service is headless"
	case port.Protocol == federation.UDP:
		return "it is a UDP port"
	case appProtocol == "":
		return "the port has no appProtocol (set http, http2 or grpc on the exported Service), or its export is Passthrough"
	case !federation.IsHTTP(appProtocol):
		return fmt.Sprintf("the port's appProtocol %q is not HTTP without TLS", appProtocol)
	}
	return ""
}
