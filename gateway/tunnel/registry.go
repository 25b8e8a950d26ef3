package tunnel

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
)

// MaxStreams is how many streams each end may have opened on a shared tunnel at once.
const MaxStreams = 4096

var (
	errBusy     = errors.New("tunnel is in use")
	errDraining = errors.New("peer is draining")
	errProtocol = mux.ErrProtocol
)

// registry is the streams of one tunnel. The tunnel's lock guards it, and each stream's state.
type registry struct {
	ids  mux.IDs
	byID map[uint32]*Stream // from OPEN until NACK, RESET, or both FINs
	own  int                // of them, those that we have opened
	// unanswered are the peer's streams for which OnOpen still works, whether they have been reset or not.
	unanswered int
	// finishing are the peer's streams that have left byID, and whose OnOpen has not returned: their last
	// bytes may still be on the way to a slow local end.
	finishing map[*Stream]struct{}
	// lateAnswers has the callbacks of the peer's streams for which UNDELIVERED may still come.
	lateAnswers map[uint32]func()
}

func (r *registry) add(s *Stream) {
	if r.byID == nil {
		r.byID = map[uint32]*Stream{}
	}
	if r.byID[s.id] = s; !s.incoming {
		r.own++
	}
}

func (r *registry) holds(s *Stream) bool { return r.byID[s.id] == s }

// remove takes a stream out, and says whether it was the last one.
func (r *registry) remove(s *Stream) (empty bool) {
	if delete(r.byID, s.id); !s.incoming {
		r.own--
	}
	return len(r.byID) == 0
}

// finish is remove for a stream whose two FINs have been sent.
func (r *registry) finish(s *Stream) (empty bool) {
	if s.incoming {
		if r.finishing == nil {
			r.finishing = map[*Stream]struct{}{}
		}
		r.finishing[s] = struct{}{}
	}
	return r.remove(s)
}

func (r *registry) takeAll() []*Stream {
	all := slices.Collect(maps.Values(r.byID))
	r.byID, r.own = nil, 0
	return all
}

// find returns the stream that a frame is for; nil if that has ended.
func (r *registry) find(h Header) (*Stream, error) {
	s := r.byID[h.Stream]
	if s == nil && !r.ids.Used(h.Stream) {
		return nil, fmt.Errorf("%w: frame type %d on stream %d, which was never opened", errProtocol, h.Type, h.Stream)
	}
	return s, nil
}

// admit judges the number of a stream that the peer opens, and how many it has.
func (r *registry) admit(id uint32) error {
	if len(r.byID)-r.own >= MaxStreams || r.unanswered >= 2*MaxStreams {
		return fmt.Errorf("%w: it opens more than %d streams at once", errProtocol, MaxStreams)
	}
	return r.ids.Admit(id)
}
