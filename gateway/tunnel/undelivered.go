package tunnel

import "time"

// A late answer is one that begins after the opener's FIN. Only the opener can see whether its client still reads, and
// the stream has usually ended by then. The acceptor therefore remembers such streams for a while.
const (
	// lateAnswerTTL covers the longest round trip and the opener's check of its client.
	lateAnswerTTL = 5 * time.Second
	// maxLateAnswers bounds how many one tunnel remembers. Further ones count as delivered.
	maxLateAnswers = 1024
)

// ReportUndelivered tells the peer that the client of a stream of ours had gone when its answer began. The stream may
// have ended. A peer on a tunnel that is not shared is not told.
func (s *Stream) ReportUndelivered() {
	if t := s.t; t.shared.Load() && t.Err() == nil {
		t.flushSoon(t.out.Queue(AppendFrame(nil, TypeUndelivered, s.id, nil)))
	}
}

// OnUndelivered has f called if the stream's answer is late and the opener reports it as undelivered. f runs at most
// once, on the tunnel's reader, and must not block.
func (in *Incoming) OnUndelivered(f func()) {
	in.t.mu.Lock()
	defer in.t.mu.Unlock()
	in.undelivered = f
}

// answerBegins remembers a stream whose first DATA is a late answer. The caller holds the lock.
func (t *Tunnel) answerBegins(s *Stream) {
	r, id, f := &t.streams, s.id, s.undelivered
	s.undelivered = nil
	if !s.state.GotFin || len(r.lateAnswers) >= maxLateAnswers {
		return
	}
	if r.lateAnswers == nil {
		r.lateAnswers = map[uint32]func(){}
	}
	r.lateAnswers[id] = f
	time.AfterFunc(lateAnswerTTL, func() { t.takeLateAnswer(id) })
}

// takeLateAnswer forgets a stream, and returns its callback or nil.
func (t *Tunnel) takeLateAnswer(id uint32) func() {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.streams.lateAnswers[id]
	delete(t.streams.lateAnswers, id)
	return f
}

func (t *Tunnel) onUndelivered(h Header) {
	if f := t.takeLateAnswer(h.Stream); f != nil {
		f()
	}
}
