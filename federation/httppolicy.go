package federation

import "time"

// HTTPPolicy is how gateways treat the requests of one service. The zero value is every default.
type HTTPPolicy struct {
	// Timeout bounds a request from its head to the end of its response, over all tries. 0 is no bound.
	Timeout time.Duration
	// PerTryTimeout bounds each try, from the end of the request to the head of its response. 0 leaves
	// that to the gateway's --http-response-timeout.
	PerTryTimeout time.Duration
	// Retries is nil for DefaultHTTPRetries.
	Retries *HTTPRetries
}

// HTTPRetries says when an idempotent request is sent again. Every field holds as it is.
type HTTPRetries struct {
	// Attempts is how many retries may follow the first try; 0 is none.
	Attempts int
	// Codes are the statuses that are retried, beside broken connections and timeouts.
	Codes []int
	// Backoff is the least wait before each retry. 0 waits only before a pod is tried a second time.
	Backoff time.Duration
}

// DefaultHTTPRetries applies where a policy names no retries.
func DefaultHTTPRetries() HTTPRetries { return HTTPRetries{Attempts: 2, Codes: []int{502, 503, 504}} }
