package tunnel

import "time"

// MaxSilenceTimeout bounds Open.SilenceTimeout; a peer that asks for more gets this.
const MaxSilenceTimeout = 10 * time.Minute

// giveUp ends a tunnel that has been found silent. Streams with a SilenceTimeout stay for that long, as
// they would on a plain TCP connection, and go on if the peer is heard again. No new stream joins them.
func (t *Tunnel) giveUp(cause error) {
	since := max(t.now(), 1)
	if t.givenUp() { // it is being waited for already
		return
	}
	t.silentSince.Store(int64(since))
	t.endOverdue(since, cause)
}

// givenUp says whether the tunnel has been found silent, and nothing has come since.
func (t *Tunnel) givenUp() bool { return t.silentSince.Load() > t.heard.Load() }

// endOverdue ends the streams whose time is over, and the tunnel with the last one unless it is parked.
func (t *Tunnel) endOverdue(since time.Duration, cause error) {
	silence, streams := t.now()-since, t.Streams()
	var overdue []*Stream
	next := MaxSilenceTimeout
	for _, s := range streams {
		if left := s.silenceTimeout - silence; left <= 0 || s.mobility.Load() != fixed {
			overdue = append(overdue, s)
		} else {
			next = min(next, left)
		}
	}
	switch parked := time.Duration(t.parkedUntil.Load()) - t.now(); {
	case parked > 0:
		next = min(next, parked)
	case len(overdue) == len(streams):
		t.Close(cause)
		return
	default:
		t.retire(cause)
	}
	for _, s := range overdue {
		s.Reset(cause)
	}
	time.AfterFunc(next, func() {
		if t.heard.Load() < int64(since) && t.Err() == nil {
			t.endOverdue(since, cause)
		}
	})
}
