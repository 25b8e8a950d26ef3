package pool

import (
	"math"
	"slices"
)

// Tunnel is what a pool needs of one.
type Tunnel interface {
	comparable
	// Idle says whether it carries no stream, and would take one.
	Idle() bool
	// Busy says whether it carries a stream.
	Busy() bool
	// Load grows with its streams and their traffic, and is Full while it has room for none. shared
	// says that it takes streams beside others.
	Load() (load int64, shared bool)
	// Retire ends it once it is empty.
	Retire()
}

// Full is the load of a shared tunnel that has as many streams as it may.
const Full = math.MaxInt64

// sampled is how many shared tunnels are compared for one stream.
const sampled = 8

// stock is the tunnels that a stream may take. A tunnel may have ended, or have got a stream, since
// it was added; opening on it tells.
type stock[T Tunnel] struct {
	empty  []T // the one that was used last is last
	shared []T // empty or not
	next   int // in shared, where the next look begins
}

// take returns the empty tunnel that was used last, so that the others can age out, or else the
// quietest of a few shared ones: each look takes a tunnel's lock. It looks further only while those are full.
func (s *stock[T]) take() (t T, found bool) {
	if n := len(s.empty); n > 0 {
		t = s.empty[n-1]
		s.empty = slices.Delete(s.empty, n-1, n)
		return t, true
	}
	least := int64(Full)
	for looked := 0; looked < len(s.shared) && (looked < sampled || !found); {
		i := s.next % len(s.shared)
		load, shared := s.shared[i].Load()
		if !shared {
			s.shared, s.next = slices.Delete(s.shared, i, i+1), i
			continue
		}
		if load < least {
			t, least, found = s.shared[i], load, true
		}
		looked, s.next = looked+1, i+1
	}
	return t, found
}

func (s *stock[T]) addEmpty(t T) {
	if !slices.Contains(s.empty, t) {
		s.empty = append(s.empty, t)
	}
}

// addShared adds t if it is shared, and says whether it is.
func (s *stock[T]) addShared(t T) bool {
	_, shared := t.Load()
	if shared && !slices.Contains(s.shared, t) {
		s.shared = append(s.shared, t)
	}
	return shared
}

func (s *stock[T]) remove(t T) { s.empty, s.shared = without(s.empty, t), without(s.shared, t) }

// removeOldest takes out the n empty tunnels that were used least lately.
func (s *stock[T]) removeOldest(n int) []T {
	oldest := slices.Clone(s.empty[:max(n, 0)])
	s.empty = slices.Delete(s.empty, 0, len(oldest))
	for _, t := range oldest {
		s.shared = without(s.shared, t)
	}
	return oldest
}

func without[T comparable](all []T, one T) []T {
	if i := slices.Index(all, one); i >= 0 {
		return slices.Delete(all, i, i+1)
	}
	return all
}
