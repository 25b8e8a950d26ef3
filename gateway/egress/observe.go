package egress

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

func protocolOf(req *httpproxy.Request) telemetry.Protocol {
	if req.GRPC() {
		return telemetry.ProtocolGRPC
	}
	return telemetry.ProtocolHTTP
}

// endedRequest describes a request whose handling began at that time and is over.
func endedRequest(req *httpproxy.Request, began time.Time) telemetry.Request {
	sent := req.Summary()
	r := telemetry.Request{
		Protocol: protocolOf(req), Status: sent.Status, GRPCStatus: sent.GRPCStatus, Result: telemetry.Failure, Duration: time.Since(began),
	}
	switch {
	case sent.Complete:
		r.Result = telemetry.Success
	case sent.ClientGone:
		r.Result = telemetry.Canceled
	}
	return r
}

// responded counts the head of a cluster's response; status 0 is that none has come.
func (w *request) responded(c federation.ClusterName, status int) {
	w.target = c
	w.s.requests.Responded(w.way.table, c, protocolOf(w.req), status)
}

// observe counts the request at its end.
func (w *request) observe() {
	r := endedRequest(w.req, w.began)
	if w.abandoned.Load() {
		r.Result = telemetry.Failure
	}
	r.Cluster, r.TraceID = w.target, w.way.call.TraceID()
	w.s.requests.Observe(w.way.table, r)
}

// observe counts a connection or flow once an endpoint has accepted it, or none has.
func (v *visit) observe(t *table.Table, result telemetry.Result) {
	r := telemetry.Request{Cluster: v.rec.Cluster, Protocol: telemetry.ProtocolTCP, Result: result, Duration: time.Since(v.began), TraceID: v.rec.TraceID}
	if v.rec.Connect > 0 {
		r.Duration = v.rec.Connect // it may be counted later
	}
	if v.port.Protocol == federation.UDP {
		r.Protocol = telemetry.ProtocolUDP
	}
	v.e.deps.Recorder.Requests().Service(v.port).Observe(t, r)
}
