package prober

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/dialer"
)

// evidence is what one heartbeat connection has shown so far.
type evidence uint8

const (
	nothing evidence = iota // it is being dialled for the first time
	fresh                   // it answers
	silent                  // it stands, but nothing has come for longer than the timeout
	lost                    // it has ended by itself
	failed                  // the latest dial has failed
)

// witness is one connection's evidence, with the cause of lost and failed.
type witness struct {
	evidence evidence
	cause    string
}

// judge says what the witnesses of a path mean together, with a cause; was is the state before. A path
// is down when none answers and two independent signs say so: two silent or lost connections, or one
// and a fresh dial that has failed. Silence counts only if nothing at all has answered for timeout: a
// connection that waits for a lost segment is silent too, on a path that lives.
func judge(was table.PathState, all []witness, silence, timeout time.Duration) (table.PathState, string) {
	var count [failed + 1]int
	cause := ""
	for _, w := range all {
		if count[w.evidence]++; w.cause != "" {
			cause = w.cause
		}
	}
	switch {
	case count[fresh] > 0:
		return table.PathUp, ""
	case was == table.PathUp && count[lost] == 0 && silence < timeout:
	case count[silent] >= 2:
		return table.PathDown, fmt.Sprintf("silent for %dms on %d connections", silence.Milliseconds(), count[silent])
	case count[failed] > 0 && count[silent] > 0:
		return table.PathDown, fmt.Sprintf("silent for %dms on one connection, and a fresh dial failed: %s", silence.Milliseconds(), cause)
	case count[failed] > 0 && (count[lost] > 0 || was != table.PathUp || count[failed] >= 2):
		return table.PathDown, cause
	}
	return was, cause
}

// note records the evidence of connection i, and acts on the verdict. err is what has ended it or its dial.
func (p *Prober) note(i int, w witness, err error) {
	p.changing.Lock()
	defer p.changing.Unlock()
	p.mu.Lock()
	p.witnesses[i] = w
	if w.evidence != silent { // which says nothing of the peer's host
		p.status.Refused, p.status.Hung = errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, dialer.ErrHung)
	}
	if err != nil && p.deps.Untrusted != nil && p.deps.Untrusted(err) {
		p.status.Trust = err.Error()
	} else if w.evidence == fresh {
		p.status.Trust = ""
	}
	p.conclude(i)
}

// conclude judges anew and acts on it; i is the witness that spoke last. The caller holds changing,
// and mu, which it gives up.
func (p *Prober) conclude(i int) {
	s := &p.status
	was, silence, timeout := s.State, p.silence(), p.Timeout()
	state, cause := judge(was, p.witnesses[:], silence, timeout)
	if state != table.PathDown || cause != "" || was != state {
		s.Cause = cause
	}
	if state != was {
		p.state.Store(new(state))
	}
	switch s.State = state; {
	case state == was && state == table.PathDown: // its next heartbeat may come later than we gave the path up
		s.Unheard = s.Unheard || p.peerOutlivesItsAnswers()
	case state == table.PathDown:
		s.Unheard, p.witnesses = p.peerOutlivesItsAnswers(), [heartbeats]witness{}
		p.witnesses[i], p.peer.lostAt = witness{failed, cause}, p.deps.Now()
	case state != was:
		s.Draining, s.Unheard = false, false
		p.watchSole()
	}
	inDoubt := state == was && p.unproven() && silence < timeout
	p.mu.Unlock()
	if inDoubt {
		p.doubt(i, timeout-silence)
	}
	if state != was {
		p.deps.Changed(was, state, cause)
	}
}

// unproven says whether the path is up with no heartbeat that answers. The caller holds mu.
func (p *Prober) unproven() bool {
	return p.status.State == table.PathUp && !slices.ContainsFunc(p.witnesses[:], func(w witness) bool { return w.evidence == fresh })
}

// doubt asks the data tunnels, and looks again once silence would be long enough to be death.
func (p *Prober) doubt(i int, rest time.Duration) {
	p.askOthers()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.running || p.doubted {
		return
	}
	p.doubted = true
	time.AfterFunc(max(rest, p.RTT()+punctual), func() {
		p.changing.Lock()
		defer p.changing.Unlock()
		p.mu.Lock()
		if p.doubted = false; !p.running || !p.unproven() {
			p.mu.Unlock()
			return
		}
		p.conclude(i)
	})
}

// askOthers pings the data tunnels too: each is a connection of its own, and may get through while the
// heartbeats wait for a lost segment.
func (p *Prober) askOthers() {
	p.mu.Lock()
	p.peer.listen(p.deps.Now()) // what the peer sends from now on has outlived its answers
	p.mu.Unlock()
	p.deps.AskOthers()
}
