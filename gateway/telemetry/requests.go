package telemetry

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// Requests counts the requests of local clients: for Prometheus by service and region pair, and
// for the operator by service and target cluster. Safe for concurrent use.
type Requests struct {
	now                                      func() time.Duration
	total, responses                         *prometheus.CounterVec
	duration                                 *prometheus.HistogramVec
	totalLimit, responseLimit, durationLimit *seriesLimit
	routes                                   *Routes
	parts                                    *prometheus.SummaryVec
	bytes                                    *prometheus.CounterVec
	partLimit, bytesLimit                    *seriesLimit
	pairs                                    *pairs

	mu       sync.RWMutex // guards services, and is held to change the targets of one
	services map[federation.ServicePort]*Service
}

func newRequests(reg prometheus.Registerer, now func() time.Duration) *Requests {
	var buckets []float64
	for _, bound := range table.DurationBounds() {
		buckets = append(buckets, bound.Seconds())
	}
	r := &Requests{
		now: now, routes: newRoutes(reg), pairs: newPairs(reg), services: map[federation.ServicePort]*Service{},
		total: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "causeway_gateway_requests_total",
			Help: "Ended requests of local clients, or with TCP and UDP their connections, by region pair, status and result (success, failure, canceled, denied).",
		}, []string{"service", "source_region", "target_region", "protocol", "code", "grpc_code", "result"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "causeway_gateway_request_duration_seconds",
			Help:    "Time from a request's head to the end of its response, retries included. With TCP and UDP, the time until an endpoint accepts.",
			Buckets: buckets,
		}, []string{"service", "source_region", "target_region", "protocol"}),
		responses: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "causeway_gateway_http_requests_total", Help: "HTTP requests by the cluster of the last attempt and the class of the response status. The code none means that no response arrived.",
		}, []string{"service", "cluster", "code"}),
		totalLimit: newSeriesLimit(maxRequestSeries, 0), durationLimit: newSeriesLimit(maxDurationSeries, 0),
		responseLimit: newSeriesLimit(maxResponseSeries, 1),
		parts:         newPartMetric(), partLimit: newSeriesLimit(maxPartSeries, 0), bytes: newBytesMetric(), bytesLimit: newSeriesLimit(maxBytesSeries, 0),
	}
	reg.MustRegister(r.total, r.duration, r.responses, r.parts, r.bytes)
	return r
}

// Service returns the counter of a port's requests. A caller keeps it for the life of a connection.
func (r *Requests) Service(port federation.ServicePort) *Service {
	r.mu.RLock()
	s := r.services[port]
	r.mu.RUnlock()
	if s != nil {
		return s
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current(&Service{requests: r, port: port, label: port.String(), bytes: new(book[regionPair, *Bytes]), open: new(openCalls)})
}

// current returns the registered Service of s's port, which becomes s if there is none. The caller holds mu.
func (r *Requests) current(s *Service) *Service {
	if r.services[s.port] == nil {
		r.services[s.port] = s
	}
	return r.services[s.port]
}

// Prune deletes the series of ports that the table does not import, and makes later requests look up
// their regions again where those have changed.
func (r *Requests) Prune(t *table.Table) {
	headless := map[federation.ServicePort]bool{}
	for key := range t.PodRoutes {
		headless[key.Port] = true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	gone := map[string]bool{}
	for port, s := range r.services {
		if _, routed := t.Routes[port]; routed || headless[port] {
			s.forgetMoved(t)
			continue
		}
		gone[s.label] = true
		s.targets.Store(nil)
		delete(r.services, port)
	}
	r.pairs.prune(t, gone)
	if len(gone) > 0 {
		r.totalLimit.release(gone, r.total.DeleteLabelValues)
		r.durationLimit.release(gone, r.duration.DeleteLabelValues)
		r.partLimit.release(gone, r.parts.DeleteLabelValues)
		r.bytesLimit.release(gone, r.bytes.DeleteLabelValues)
	}
}

// Recent returns the requests of the last table.UseWindow, of the busiest ports if there are more
// than table.MaxReportedTargets entries. It is never nil, and is the caller's.
func (r *Requests) Recent() table.Requests {
	r.mu.RLock()
	services := slices.Collect(maps.Values(r.services))
	r.mu.RUnlock()
	out, entries, now := table.Requests{}, 0, r.now()
	for _, s := range services {
		if targets := s.recent(now); targets != nil {
			out[s.port] = targets
			entries += len(targets)
		}
	}
	if entries > table.MaxReportedTargets {
		keepBusiest(out)
	}
	return out
}

// keepBusiest drops whole ports: a part of a port's targets would misstate their shares.
func keepBusiest(all table.Requests) {
	counts := make(map[federation.ServicePort]uint32, len(all))
	for port, targets := range all {
		for _, stats := range targets {
			counts[port] += stats.Count
		}
	}
	busier := func(a, b federation.ServicePort) int {
		if counts[a] != counts[b] {
			return cmp.Compare(counts[b], counts[a])
		}
		return a.Compare(b)
	}
	left := table.MaxReportedTargets
	for _, port := range slices.SortedFunc(maps.Keys(all), busier) {
		if left -= len(all[port]); left < 0 {
			delete(all, port)
		}
	}
}
