package tunnel

import "time"

// A late answer is a response that starts after the gateway that opened the stream has sent FIN. Only that gateway can
// detect whether its client still reads, and the stream has usually ended by the time it knows. The accepting gateway
// therefore remembers such streams for a while, so that it can still handle an UNDELIVERED frame.
const (
	// lateAnswerTTL is how long such a stream is remembered. It covers the longest round trip, plus the time that the
	// opening gateway needs to detect a disconnected client.
	lateAnswerTTL = 5 * time.Second
	// maxLateAnswers limits the streams that one tunnel remembers. Responses beyond the limit count as delivered.
	maxLateAnswers = 1024
)

// ReportUndelivered tells the peer gateway that the client had disconnected before the response began. Call it on a stream
// that this side opened, even after the stream has ended. It does nothing unless the tunnel is shared.
func (s *Stream) ReportUndelivered() {
	if t := s.t; t.shared.Load() && t.Err() == nil {
		t.flushSoon(t.out.Queue(AppendFrame(nil, TypeUndelivered, s.id, nil)))
	}
}

// OnUndelivered registers f to be called if the response starts after the peer's FIN, and the peer reports that its client
// had disconnected. f runs at most once, on the tunnel's reader goroutine, and must not block.
func (in *Incoming) OnUndelivered(f func()) {
	in.t.mu.Lock()
	defer in.t.mu.Unlock()
	in.undelivered = f
}

// answerBegins handles the first DATA frame of a response. If the peer has already sent FIN, it keeps the stream's
// OnUndelivered callback for lateAnswerTTL. The caller holds t.mu.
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

// takeLateAnswer removes and returns the OnUndelivered callback kept for a stream, or nil if there is none.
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
