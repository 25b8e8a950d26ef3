package picker

import (
	"cmp"
	"context"
	"os"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/pods/tcpresult"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// groupPatience is how long a pod may take to accept before those with worse marks are tried too.
const groupPatience = 4 * endpoint.Quick

// Connect picks a pod for a plain TCP connection, dials it, and judges it by what becomes of the connection.
func (w *Watch) Connect(ctx context.Context, served table.Served, r endpoint.Request, wait endpoint.Wait) (*socket.Conn, error) {
	if r.Pod != "" || len(served.Endpoints) < 2 && len(served.Drained) == 0 && (r.SessionPod == 0 || len(served.Terminating) == 0) {
		return endpoint.Connect(ctx, served, r, wait)
	}
	p, err := w.Pick(&served, r, nil)
	if err != nil {
		return nil, err
	}
	defer p.release()
	p.plain = true
	c, err := p.Dial(ctx, r, nil, wait)
	if err != nil {
		p.Report(degraded.Declined)
	} else if p.call.Sampled() {
		sampled := new(p) // a copy, so that only a sampled call allocates
		tcpresult.AtPod(c, served.ProxyProtocol, sampled.Report, sampled.note)
	}
	return c, err
}

// Dial connects to the pod. If that fails, the next one by rank takes its place in p.
func (p *Pick) Dial(ctx context.Context, r endpoint.Request, avoid []uint32, wait endpoint.Wait) (c *socket.Conn, err error) {
	if p.alone {
		return endpoint.DialInOrder(ctx, []string{p.Pod.Address}, wait)
	}
	over, ended, sticky, s := wait.Over, false, p.affinity && r.Client.IsValid(), p.service
	var first error // of the dial to the picked pod
	wait.Over = func(err error) bool {
		first = cmp.Or(first, err)
		p.dialFailed(err)
		ended = over(err)
		return ended
	}
	quick := endpoint.Wait{Patience: min(wait.Patience, endpoint.Quick), Gone: wait.Gone, Over: wait.Over}
	switch err = endpoint.ErrNone; {
	case p.session != 0:
		if c, _, err = wait.DialOwn(ctx, p.Pod.Address, r.Budget); err != nil && !ended {
			c, err = endpoint.DialInOrder(ctx, p.substitute(avoid), quick)
		}
	case !sticky:
		c, err = endpoint.DialInOrder(ctx, []string{p.Pod.Address}, quick)
	}
	if err != nil && !ended {
		s.mu.Lock()
		few := s.shortlist(p.Pod, r, sticky, avoid, time.Since(epoch))
		s.mu.Unlock()
		if sticky && len(few) > 1 {
			c, err = endpoint.Connect(ctx, table.Served{Endpoints: few, Affinity: true}, r, quick)
			r.Budget = 0 // the client has waited for its own pod
		} else if len(few) > 0 {
			c, err = endpoint.DialInOrder(ctx, few, quick)
		}
	}
	var groups [][]string
	if err != nil && !ended {
		s.mu.Lock()
		groups = s.dialOrder(p.Pod, avoid, time.Since(epoch), !p.plain)
		s.mu.Unlock()
	}
	for i := 0; err != nil && !ended && i < len(groups); i++ {
		switch {
		case sticky:
			c, err = endpoint.Connect(ctx, table.Served{Endpoints: groups[i], Affinity: true}, r, wait)
		case i < len(groups)-1:
			c, err = endpoint.DialInOrder(ctx, groups[i], endpoint.Wait{Patience: min(wait.Patience, groupPatience), Over: wait.Over})
		default:
			c, err = endpoint.DialInOrder(ctx, slices.Concat(groups...), wait)
		}
	}
	if p.unreached = err != nil; p.unreached {
		return nil, err
	}
	if c.Remote() != p.Pod.at {
		s.mu.Lock()
		p.leaveUnreached(first, time.Since(epoch))
		p.Pod = s.find(c.Remote())
		p.begin(time.Since(epoch))
		s.mu.Unlock()
	}
	if p.sample() {
		p.expect(c, 0) // a server that speaks first may have done so already
	}
	return c, nil
}

// leaveUnreached ends the call at a pod whose dial has failed with err. A timeout ejects no pod of a service with sessions: the
// probes decide whether it is more than a pause. The caller holds the lock.
func (p *Pick) leaveUnreached(err error, now time.Duration) {
	f, outcome := &p.Pod.failures, degraded.Refused
	if f.fail(now, false); !os.IsTimeout(err) {
		f.general = true // no user makes a pod refuse connections
	} else if now < p.service.sessionsUntil {
		outcome = degraded.Declined
	}
	p.call.End(now, outcome)
	p.Pod.load--
}
