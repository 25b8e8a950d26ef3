package admission

import (
	"math"
	"net"
	"sync/atomic"
	"syscall"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admission/share"
)

// NoShare is the reason to refuse a service that holds its whole share of memory or descriptors.
const NoShare = "service_share"

// fewCalls are within every service's share: if memory is short, they are not the cause.
const fewCalls = 32

// shares counts the connections, streams and HTTP/2 requests of each service.
type shares struct {
	counts share.Counts
	all    atomic.Int64
	// major is the last service that held most calls. ceiling bounds all while memory is short; 0 is not set yet.
	major   atomic.Pointer[share.Key]
	ceiling atomic.Int64
}

// overdraft is how many more calls the other services may open once one has made memory short.
const overdraft = 64

// spares says whether a service gets in although memory is short, because another holds most calls. A quick leak
// outruns its share: what a call costs shows only after a collection.
func (s *shares) spares(key share.Key) bool {
	major, all := s.major.Load(), s.all.Load()
	if major == nil || *major == key || 2*int64(s.counts.Held(*major).Service) <= all {
		return false
	}
	s.ceiling.CompareAndSwap(0, all+overdraft)
	return all < s.ceiling.Load()
}

// admit counts a call if there is room for it, or if its service is spared.
func (s *shares) admit(key share.Key, held share.Held, room bool) bool {
	if !room && !s.spares(key) {
		return false
	}
	if room && s.ceiling.Load() != 0 {
		s.ceiling.Store(0)
	}
	if major := s.major.Load(); held.Service >= overdraft && 2*int64(held.Service) > s.all.Load() && (major == nil || *major != key) {
		s.major.Store(new(key))
	}
	s.add(key, 1)
	return true
}

// TakeFor is Take for a service, which gets at most its share of the memory. It returns why not, or "".
func (r *Room) TakeFor(service federation.ServiceName) (refusal string) {
	if r == nil || r.Memory == nil {
		return ""
	}
	key := share.KeyOf(service)
	held := r.shares.counts.Held(key)
	if held.Service >= fewCalls && !r.Full() && !held.Fits(min(r.freeCalls(), r.Memory.credit.free())) {
		return NoShare
	}
	room := r.Take()
	if !r.shares.admit(key, held, room) {
		return NoMemory
	}
	if !room {
		r.Memory.credit.held.Add(1) // for Give
	}
	return ""
}

// RefusesFor is Refuses for a connection of a service; the zero name is unknown.
func (r *Room) RefusesFor(service federation.ServiceName, c net.Conn) string {
	reason := r.Refuses(c)
	if reason == NoMemory && service.Name != "" && r.shares.spares(share.KeyOf(service)) {
		return ""
	}
	return reason
}

// GiveFor takes back one that TakeFor has counted.
func (r *Room) GiveFor(service federation.ServiceName) {
	r.Give()
	r.GiveStream(service)
}

// TakeStream is TakeFor for an HTTP/2 request on a connection that has been taken.
func (r *Room) TakeStream(service federation.ServiceName) bool {
	if r == nil || r.Memory == nil {
		return true
	}
	key := share.KeyOf(service)
	held := r.shares.counts.Held(key)
	return r.shares.admit(key, held, !r.Full() && (held.Service < fewCalls || held.Fits(r.freeCalls())))
}

// GiveStream takes back one that TakeStream has counted.
func (r *Room) GiveStream(service federation.ServiceName) {
	if r != nil && r.Memory != nil {
		r.shares.add(share.KeyOf(service), -1)
	}
}

// ReservedForOthers says whether a service's new connection has got a descriptor beyond the service's share.
func (r *Room) ReservedForOthers(service federation.ServiceName, c net.Conn) bool {
	s, ok := c.(syscall.Conn)
	if r == nil || !ok {
		return false
	}
	held := r.shares.counts.Held(share.KeyOf(service))
	return held.Service >= fewCalls && !held.Fits(r.Descriptors.above(s))
}

func (s *shares) add(key share.Key, n int32) {
	s.counts.Add(key, n)
	s.all.Add(int64(n))
}

// plenty is more than any service can hold.
const plenty = 1 << 26

// freeCalls is how many more calls fit into the memory, if they cost what the present ones do.
func (r *Room) freeCalls() int {
	use := r.Memory.Use()
	if use == 0 {
		return plenty
	}
	return int(min(plenty, math.Ceil(float64(r.shares.all.Load())*(shedFrom-use)/use)))
}

// free is how many more connections a burst may bring. It counts twice, since an established connection
// takes about half of connectionBytes.
func (c *credit) free() int {
	if most := c.most.Load(); most > 0 {
		return int(min(plenty, 2*(most-c.held.Load())))
	}
	return plenty
}

// above is how many descriptors lie between a connection's and the reserve.
func (d *Descriptors) above(c syscall.Conn) int {
	free := int(min(plenty, d.max())) - Reserve //nolint:gosec // at most plenty
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { free -= int(fd) }) //nolint:gosec // a descriptor
	}
	return free
}
