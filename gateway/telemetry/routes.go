package telemetry

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// MirrorResult is what has become of the copy of a request.
type MirrorResult string

// The results. Only the first two have been sent, or tried to be.
const (
	MirrorAnswered   MirrorResult = "answered"
	MirrorFailed     MirrorResult = "failed"
	MirrorTooLarge   MirrorResult = "too_large"
	MirrorIncomplete MirrorResult = "incomplete"
	MirrorFenced     MirrorResult = "fenced"
	MirrorOverloaded MirrorResult = "overloaded"
)

// Routes counts requests by the rule of an HTTPRoute or GRPCRoute that they have matched. Safe for concurrent use.
type Routes struct {
	requests, mirrored        *prometheus.CounterVec
	requestLimit, mirrorLimit *seriesLimit
}

func newRoutes(reg prometheus.Registerer) *Routes {
	r := &Routes{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "causeway_gateway_route_requests_total",
			Help: "Finished requests to ports that have an HTTPRoute or GRPCRoute, by the matching rule, the chosen backend and the class of the status. A label is none if the request had no rule, backend or status.",
		}, []string{"service", "rule", "backend", "code"}),
		mirrored: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "causeway_gateway_mirrored_requests_total",
			Help: "Copies of requests, by rule, mirror and result: answered, failed, or not sent. The reasons for not sending are too_large, incomplete, overloaded and fenced (the mirror's service has an active cluster).",
		}, []string{"service", "rule", "backend", "result"}),
		requestLimit: newSeriesLimit(maxRouteSeries, 0), mirrorLimit: newSeriesLimit(maxMirrorSeries, 0),
	}
	reg.MustRegister(r.requests, r.mirrored)
	return r
}

// Routes returns the counters of routed requests.
func (r *Requests) Routes() *Routes { return r.routes }

// none is the label value of a rule or backend that is missing.
const none = "none"

func backendLabel(port federation.ServicePort) string {
	if port == (federation.ServicePort{}) {
		return none
	}
	return port.String()
}

func routeSeries(vec *prometheus.CounterVec, limit *seriesLimit, parent federation.ServicePort, rule string, backend federation.ServicePort, last string) prometheus.Counter {
	values := limit.admit(parent.String(), cmp.Or(rule, none), backendLabel(backend), last)
	if values[0] == overflow {
		values[1], values[2] = overflow, overflow
	}
	return vec.WithLabelValues(values...)
}

// Requests returns the counter for a status, or 0. rule and backend may be zero. A caller keeps the counter for as long as
// the table has the same rules.
func (r *Routes) Requests(parent federation.ServicePort, rule string, backend federation.ServicePort, status int) prometheus.Counter {
	return routeSeries(r.requests, r.requestLimit, parent, rule, backend, statusClass(status))
}

// Mirrored counts the copy of a request.
func (r *Routes) Mirrored(parent federation.ServicePort, rule string, mirror federation.ServicePort, result MirrorResult) {
	routeSeries(r.mirrored, r.mirrorLimit, parent, rule, mirror, string(result)).Inc()
}

// Prune deletes the series of rules and backends that the table does not have.
func (r *Routes) Prune(t *table.Table) {
	current := map[[3]string]bool{}
	for port, route := range t.Routes {
		if len(route.HTTPRules) == 0 {
			continue
		}
		service := port.String()
		current[[3]string{service, none, none}] = true
		for i := range route.HTTPRules {
			rule := &route.HTTPRules[i]
			keep := func(backend federation.ServicePort, mirrors []httprule.Mirror) {
				current[[3]string{service, cmp.Or(rule.Name, none), backendLabel(backend)}] = true
				for _, m := range mirrors {
					current[[3]string{service, cmp.Or(rule.Name, none), backendLabel(m.Port)}] = true
				}
			}
			keep(federation.ServicePort{}, rule.Filters.Mirrors)
			for j := range rule.Backends {
				keep(rule.Backends[j].Port, rule.Backends[j].Filters.Mirrors)
			}
		}
	}
	gone := func(values []string) bool { return !current[[3]string(values)] }
	r.requestLimit.releaseIf(gone, r.requests.DeleteLabelValues)
	r.mirrorLimit.releaseIf(gone, r.mirrored.DeleteLabelValues)
}
