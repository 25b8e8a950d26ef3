package explain

// HTTPRule is one match of a rule of an HTTPRoute or GRPCRoute, as the gateways have it.
type HTTPRule struct {
	// Name is the route's kind, its name, and the rule's name or index: "HTTPRoute/orders/reads".
	Name string `json:"name"`
	// Match has the conditions in words.
	Match string `json:"match"`
	// Invalid says why its requests get status 500.
	Invalid string `json:"invalid,omitempty"`
	// Redirect is the status with which it answers in place of a backend.
	Redirect int           `json:"redirect,omitempty"`
	Backends []HTTPBackend `json:"backends,omitempty"`
	Mirrors  []HTTPBackend `json:"mirrors,omitempty"`
}

// HTTPBackend is an import that gets a rule's requests, or copies of them.
type HTTPBackend struct {
	// Backend is "namespace/name:port", and absent if the reference leads nowhere.
	Backend string `json:"backend,omitempty"`
	// Share is the part of the rule's requests, 0 to 1.
	Share float64 `json:"share"`
	// Invalid says why that share gets status 500.
	Invalid string `json:"invalid,omitempty"`
}

// FailingHTTPRule is a rule for which the gateways answer all requests, or a backend's share, with status 500.
type FailingHTTPRule struct {
	// Service is the route's parent: "namespace/name".
	Service string `json:"service"`
	// Name is that of the HTTPRule.
	Name string `json:"name"`
	Why  string `json:"why"`
}

// Request is an HTTP request whose routing is asked about.
type Request struct {
	Method string
	// Path may have a query.
	Path string
	// Headers are lines of the form "Name: value".
	Headers []string
}

// RequestResult is what a port's rules do with a Request.
type RequestResult struct {
	// Matched is absent if no rule matches, and on a port without rules.
	Matched *HTTPRule `json:"matched,omitempty"`
	// Status is that of the gateway's own answer, and absent if the request is forwarded.
	Status int `json:"status,omitempty"`
	// Detail is the cause of an error, or the Location of a redirect.
	Detail string `json:"detail,omitempty"`
	// Decisions are those of the matched rule's backends that get requests.
	Decisions []Service `json:"decisions,omitempty"`
}
