package tunnel

import (
	"errors"
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/access"
)

// ErrDenied means that access rules have refused a stream, or have ended it. It is not an ErrReset,
// because the service has not failed.
var ErrDenied = errors.New("an access policy does not allow this caller")

func appendCaller(b []byte, c access.Caller) []byte {
	return appendText(appendText(b, c.Namespace), c.ServiceAccount)
}

// decodeCaller reads names that Kubernetes would refuse as an unknown caller: they end up in headers and logs.
func decodeCaller(d *decoder) access.Caller {
	if c := (access.Caller{Namespace: d.text(), ServiceAccount: d.text()}); c.Valid() {
		return c
	}
	return access.Caller{}
}

// PeerCluster is the cluster that the certificate at the other end names.
func (s *Stream) PeerCluster() federation.ClusterName { return s.t.cfg.Peer }

// Caller is the client's identity, as the stream's opener has last stated it.
func (s *Stream) Caller() access.Caller {
	s.t.mu.Lock()
	defer s.t.mu.Unlock()
	return s.caller
}

// SetCaller tells the peer that the caller of a stream of ours has changed. A peer on a tunnel that is
// not shared is not told: it knows no callers.
func (s *Stream) SetCaller(c access.Caller) {
	t := s.t
	t.mu.Lock()
	if s.caller == c || !t.shared.Load() || !t.streams.holds(s) {
		t.mu.Unlock()
		return
	}
	s.caller = c
	backlog := t.out.Queue(AppendFrame(nil, TypeCaller, s.id, appendCaller(nil, c)))
	t.mu.Unlock()
	t.flushSoon(backlog)
}

// WatchCaller returns Caller, and has changed called whenever the peer states another one. changed runs
// on the tunnel's reader, and must not block.
func (in *Incoming) WatchCaller(changed func(*Stream)) access.Caller {
	in.t.mu.Lock()
	defer in.t.mu.Unlock()
	in.onCaller = changed
	return in.caller
}

func (t *Tunnel) onCaller(h Header, payload []byte) error {
	d := decoder{rest: payload}
	c := decodeCaller(&d)
	if d.bad {
		return fmt.Errorf("CALLER: %w", ErrBadFrame)
	}
	t.mu.Lock()
	s, err := t.streams.find(h)
	if s != nil && !s.incoming {
		err = outOfTurn(h)
	}
	if s == nil || err != nil {
		t.mu.Unlock()
		return err
	}
	s.caller = c
	changed := s.onCaller
	t.mu.Unlock()
	if changed != nil {
		changed(s)
	}
	return nil
}
