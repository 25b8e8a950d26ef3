package admission

import (
	"math"
	"net"
	"sync/atomic"
	"syscall"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/internal/share"
)

// NoShare is the reason to refuse a service that holds its whole share of memory or descriptors.
const NoShare = "service_share"

// fewCalls are within every service's share: if memory is short, they are not the cause.
const fewCalls = 32

// shares counts the connections, streams and HTTP/2 requests of each service.
type shares struct {
	counts share.Counts
	all    atomic.Int64
}

// TakeFor is Take for a service, which gets at most its share of the memory. It returns why not, or "".
func (r *Room) TakeFor(service federation.ServiceName) (refusal string) {
	if r == nil || r.Memory == nil {
		return ""
	}
	key := share.KeyOf(service)
	if held := r.shares.counts.Held(key); held.Service >= fewCalls && !r.Full() && !held.Fits(min(r.freeCalls(), r.Memory.credit.free())) {
		return NoShare
	}
	if !r.Take() {
		return NoMemory
	}
	r.shares.add(key, 1)
	return ""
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
	if held := r.shares.counts.Held(key); r.Full() || held.Service >= fewCalls && !held.Fits(r.freeCalls()) {
		return false
	}
	r.shares.add(key, 1)
	return true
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
