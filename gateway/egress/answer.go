package egress

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/tcpresult"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
)

// watchAnswer watches the client's connection. A call that is not in its cluster's sample may still be in its pod's.
func (p *passage) watchAnswer() {
	p.answer = tcpresult.AtClient(p.client, func(o degraded.Outcome) {
		p.up.Attempt.Excuse(p.queued + p.up.Lag(p.e.connector))
		p.up.Attempt.Tell(o)
		p.count(o)
	}, p.up.Attempt.Note, p.up.ReportUndelivered)
	if p.up.Attempt.Sampled() {
		p.client.OnUnansweredEnd(p.leftUnanswered)
	}
}

// leftUnanswered tells of a client that has given up, unless the gateways may have taken its time.
func (p *passage) leftUnanswered(awaited time.Duration) {
	if awaited-p.up.Lag(p.e.connector) >= degraded.Impatient {
		p.up.Attempt.Note(degraded.GaveUp)
	}
}

// endAnswer tells the watch who has ended the connection.
func (p *passage) endAnswer(res tunnel.Result, err error) {
	switch {
	case p.session.Spared():
		p.answer.End(degraded.Declined)
	case err == nil || res.LocalFailed && p.ctx.Err() == nil:
		p.answer.End(degraded.Abandoned)
		p.up.Attempt.Note(degraded.Closed)
	case !res.LocalFailed && (p.up.Stream == nil || errors.Is(err, tunnel.ErrReset)):
		p.answer.End(degraded.Failed)
		p.up.Attempt.Note(degraded.Closed)
	default:
		p.answer.End(degraded.Declined)
	}
}

// taken counts a connection that an endpoint has accepted. At an ill target acceptance means little, so the count waits
// for the answer.
func (v *visit) taken(t *table.Table, ill bool) {
	v.e.deps.Recorder.Calls().Port(v.port).Waited(v.rec.Connect)
	if v.open == nil {
		v.open = v.e.deps.Recorder.Requests().Service(v.port)
		v.open.Opened(v.rec.Client.Addr())
	}
	if v.uncounted = t; !ill {
		v.count(degraded.Served)
	}
}

// count counts the connection, unless that has been done.
func (v *visit) count(o degraded.Outcome) {
	t := v.uncounted
	if t == nil {
		return
	}
	v.uncounted = nil
	v.failed = o == degraded.Failed || o == degraded.Dropped || o == degraded.Abandoned
	v.e.deps.Recorder.Calls().Port(v.port).Count(v.failed)
	if v.failed {
		if v.failedBy, v.failure = table.SourcePod, (table.Failure{Kind: table.ErrorReset}); o == degraded.Abandoned {
			v.failedBy, v.failure = table.SourceCaller, table.Failure{}
		}
		v.observe(t, callstats.Failure)
		return
	}
	v.observe(t, callstats.Success)
}

// observe counts a connection or flow once an endpoint has accepted it, or none has.
func (v *visit) observe(t *table.Table, result callstats.End) {
	r := callstats.Result{Cluster: v.rec.Cluster, Protocol: v.protocol(), End: result, Duration: time.Since(v.began), TraceID: v.rec.TraceID, FailedBy: v.failedBy, Failure: v.failure, Client: v.rec.Client.Addr()}
	if v.rec.Connect > 0 {
		r.Duration = v.rec.Connect // it may be counted later
	}
	v.e.deps.Recorder.Requests().Service(v.port).Observe(t, r)
}

func (v *visit) protocol() callstats.Protocol {
	if v.port.Protocol == federation.UDP {
		return callstats.UDP
	}
	return callstats.TCP
}

// connect runs a search, and counts where its time has gone or notes who has made it fail.
func (v *visit) connect(ctx context.Context, s *upstream.Search) (upstream.Conn, error) {
	began := time.Now()
	up, err := s.Connect(ctx)
	if err != nil {
		v.failedBy, v.failure = cmp.Or(s.FailedBy, upstream.SourceOf(err)), s.Failure
		return up, err
	}
	split := up.Split(s.Connector, time.Since(began), httpproxy.Timing{})
	split.Own, split.Known = split.Own+v.queued, telemetry.PodUnseen
	s.Counter.Timed(s.Table, v.rec.Cluster, s.Protocol, split)
	return up, nil
}
