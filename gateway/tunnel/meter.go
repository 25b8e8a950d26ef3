package tunnel

// Meter counts the payload bytes of streams. No method blocks.
type Meter interface {
	Sent(bytes int)
	Received(bytes int)
}

func (s *Stream) countSent(n int) {
	s.out.Add(n)
	if s.sent.Add(int64(n)); s.meter != nil {
		s.meter.Sent(n)
	}
}

func (s *Stream) countReceived(n int) {
	s.in.Add(n)
	if s.received.Add(int64(n)); s.meter != nil {
		s.meter.Received(n)
	}
}
