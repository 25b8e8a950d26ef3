package egress

import (
	"errors"
	"hash/maphash"
	"net/netip"

	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/answer"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

var kindSeed = maphash.MakeSeed()

// kindOf tells a client's connections from others'. A request adds its path.
func kindOf(client netip.Addr) degraded.Kind {
	return degraded.Kind{Client: uint32(maphash.Comparable(kindSeed, client)) | 1} //nolint:gosec // a hash
}

func withPath(k degraded.Kind, path string) degraded.Kind {
	k.Path = uint32(maphash.String(kindSeed, path)) | 1 //nolint:gosec // a hash
	return k
}

// Degraded lists the targets that serve local clients badly.
func (e *Egress) Degraded() []table.DegradedTarget { return e.targets.Degraded() }

// watchAnswer watches the client's connection, if anybody wants to know what it gets.
func (p *passage) watchAnswer() {
	if p.up.attempt.Sampled() || p.uncounted != nil {
		p.answer = answer.AtClient(p.client, func(o degraded.Outcome) {
			p.up.attempt.Tell(o)
			p.count(o)
		})
	}
}

// endAnswer tells the watch who has ended the connection.
func (p *passage) endAnswer(res tunnel.Result, err error) {
	switch {
	case p.answer == nil:
	case err == nil || res.LocalFailed && p.ctx.Err() == nil:
		p.answer.End(degraded.Abandoned)
	case !res.LocalFailed && (p.up.stream == nil || errors.Is(err, tunnel.ErrReset)):
		p.answer.End(degraded.Failed)
	default:
		p.answer.End(degraded.Declined)
	}
}

// taken counts a connection that an endpoint has accepted. At an ill target acceptance means little, so the count waits
// for the answer.
func (v *visit) taken(t *table.Table, ill bool) {
	v.e.deps.Recorder.Calls().Waited(v.port, v.rec.Connect)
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
	calls := v.e.deps.Recorder.Calls()
	if v.failed = o == degraded.Failed || o == degraded.Dropped || o == degraded.Abandoned; v.failed {
		calls.Failed(v.port)
		v.observe(t, telemetry.Failure)
		return
	}
	calls.Served(v.port)
	v.observe(t, telemetry.Success)
}
