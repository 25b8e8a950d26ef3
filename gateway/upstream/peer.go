package upstream

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/process/stopwatch"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// openPeer opens a stream to another cluster's gateway. a is nil for a probe.
func (s *Search) openPeer(ctx context.Context, a *resilience.Attempt, cand balance.Candidate, times time.Duration) (Conn, error) {
	c := s.Connector
	path := c.Path(cand)
	if path == nil {
		return Conn{}, tunnel.ErrPathDown
	}
	timeout := times * c.answerTimeout(path)
	if c.deps.Opening != nil {
		if err := c.deps.Opening(ctx, cand.Cluster, cand.Gateway.Instance, s.Route.Port.Service, timeout); err != nil {
			return Conn{}, err
		}
	}
	if s.awaitsOwnPod() {
		timeout += endpoint.AffinityTimeout
	}
	early := func() []byte {
		if s.Early == nil || c.deps.Rules.Forbids(new(s.Call(cand))) != nil { // a rule may have come during the dial
			return nil
		}
		return s.Early.sofar()
	}
	for {
		lag := c.lag(path)
		stream, err := s.open(ctx, path, tunnel.Open{Port: s.Route.Port, Budget: timeout + lag, EarlyData: s.Early != nil || s.Ahead, Client: s.Client, Pod: s.Route.Pod,
			HTTP: s.Request, Caller: s.Caller, SilenceTimeout: s.silenceTimeout(), Movable: s.movable(), Upload: s.Upload, Download: s.Download,
			Session: s.Session.PodKey(), SessionPod: s.Session.Pod(cand.Cluster), GatewayOnly: s.GatewayOnly,
			Meter: c.deps.Recorder.Requests().Service(s.Route.Port).Bytes(s.Table, cand.Cluster)}, early)
		if err != nil {
			return Conn{}, err
		}
		up := Conn{Stream: stream, Attempt: a, path: path, timeout: timeout + lag, lag: lag, search: s}
		if s.Ahead {
			return up, nil
		}
		release := c.deps.HoldStream(s.Call(cand), stream)
		sent, err := up.answer(ctx, s.Early)
		release()
		if err == nil && !stream.Stay() {
			err = tunnel.ErrSuspect
		}
		if err == nil {
			return Conn{Stream: stream, EarlySent: sent, path: path}, nil
		}
		stream.Abort() // no effect after a NACK
		if !tunnel.AskAgain(err) || ctx.Err() != nil {
			return Conn{}, err
		}
	}
}

// awaitsOwnPod says whether the peer may wait up to endpoint.AffinityTimeout for the client's own pod before it answers.
func (s *Search) awaitsOwnPod() bool {
	return (s.Route.Affinity || s.Session.PodKey() != 0) && s.Route.Port.Protocol != federation.UDP
}

// answer is await, and tells the path how long it took. With affinity the wait may be for the client's own pod,
// and says nothing of the gateway.
func (up *Conn) answer(ctx context.Context, first *Early) (int, error) {
	began := stopwatch.Start()
	sent, err := up.await(ctx, first)
	took := time.Since(began)
	if late := gatewayLate(err); !up.search.awaitsOwnPod() && (err == nil || late && up.path.State() == table.PathUp && !up.path.Suspect()) {
		up.path.Answered(took, late)
	}
	if err == nil {
		up.noteBacklog(took)
	}
	return sent, up.Explain(err)
}

// gatewayLate says whether an attempt ended because the peer gateway was too slow, and not its service.
func gatewayLate(err error) bool {
	return errors.Is(err, ErrNoAnswer) && !errors.Is(err, errServiceSilent)
}

// await waits for the answer to OPEN, and meanwhile sends the client's early bytes. It returns how many it has sent.
//
// Once the answer is overdue it probes the path, and asks whether the peer gateway has read the OPEN. The time that
// a burst adds to the stream's budget is for a gateway that has not: a silent service gets one more timeout at most.
func (up *Conn) await(ctx context.Context, first *Early) (int, error) {
	c, s := up.search.Connector, up.Stream
	sent := int(s.Sent()) // with OPEN
	var more <-chan struct{}
	if first != nil {
		if first.Err != nil {
			return sent, &ClientGoneError{first.Err}
		}
		more = first.more
	}
	overdue := up.timeout / 2
	if up.path != nil {
		overdue = min(overdue, up.path.Overdue(c.answerFloor()))
	}
	timer := c.startTimer(overdue)
	defer c.stopTimer(timer)
	asked, extra, allowed := false, s.Budget()-up.timeout, up.lag
	for {
		select {
		case <-s.Opened():
			return sent, nil
		case <-s.Done():
			return sent, s.Refusal()
		case <-more:
			first.gather()
			n, err := sendEarly(s, first, sent)
			if err != nil {
				return sent, err
			}
			sent = n
		case <-timer.C:
			switch lag := up.Lag(c); {
			case !asked:
				asked = true
				s.Ask()
				up.search.probeRegion(up.path)
				timer.Reset(up.timeout - overdue)
			case lag > allowed: // the answer may lie unread, or wait at the peer
				timer.Reset(lag - allowed)
				allowed = lag
			case extra > 0:
				step := min(extra, up.timeout)
				if extra -= step; s.Arrived() {
					extra = 0
				}
				timer.Reset(step)
			default:
				return sent, timedOut(s, up.timeout)
			}
		case <-ctx.Done():
			return sent, context.Cause(ctx)
		}
	}
}

// timedOut is the result of an OPEN whose timeout has passed.
func timedOut(s *tunnel.Stream, timeout time.Duration) error {
	select {
	case <-s.Opened(): // both were ready, and Go selects at random
		return nil
	default:
	}
	if s.Arrived() {
		return fmt.Errorf("%w: waited %s", errServiceSilent, timeout)
	}
	return fmt.Errorf("%w: waited %s", ErrNoAnswer, timeout)
}

// sendEarly sends the early bytes behind the first sent. It fails only where the peer has not accepted.
func sendEarly(s *tunnel.Stream, first *Early, sent int) (int, error) {
	if first.Err != nil {
		return sent, &ClientGoneError{first.Err}
	}
	p := first.Data[sent:]
	if len(p) == 0 {
		return sent, nil
	}
	select {
	case <-s.Done():
		return sent, s.Refusal()
	default:
	}
	if err := s.Early(p); err != nil {
		select {
		case <-s.Opened():
			return sent, nil
		case <-s.Done():
			return sent, s.Refusal()
		default:
			return sent, err
		}
	}
	return sent + len(p), nil
}
