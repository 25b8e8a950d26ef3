package adminapi

import (
	"net/http"
	"time"
)

// How long a Client waits for a response.
const (
	// QueryTimeout applies to Version, Status, Explain, Latency and LatencyHistory.
	QueryTimeout = 10 * time.Second
	// PlanTimeout applies to Plan and Simulate, and suffices for the largest request.
	PlanTimeout = 30 * time.Second
)

type route struct {
	method, path string
	timeout      time.Duration
}

// Plan and simulate use POST only because their requests are too long for a URL.
var (
	versionRoute  = route{http.MethodGet, "/v1/version", QueryTimeout}
	statusRoute   = route{http.MethodGet, "/v1/status", QueryTimeout}
	explainRoute  = route{http.MethodGet, "/v1/explain", QueryTimeout}
	planRoute     = route{http.MethodPost, "/v1/plan", PlanTimeout}
	simulateRoute = route{http.MethodPost, "/v1/simulate", PlanTimeout}

	latencyRoute        = route{http.MethodGet, "/v1/latency", QueryTimeout}
	latencyHistoryRoute = route{http.MethodGet, "/v1/latency/history", QueryTimeout}
)

// The query parameters of latencyHistoryRoute.
const fromParameter, toParameter = "from", "to"

// The query parameters of explainRoute.
const serviceParameter, methodParameter, pathParameter, headerParameter = "service", "method", "path", "header"

// pattern is the route as http.ServeMux takes it.
func (r route) pattern() string { return r.method + " " + r.path }
