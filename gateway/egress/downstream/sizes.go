package downstream

import (
	"cmp"
	"hash/maphash"
	"sync/atomic"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// sizes are the largest recent request and response, in bytes; 0 is unknown. They decide how much credit the
// next request's stream starts with, and whether it shares a tunnel.
type sizes struct{ request, response atomic.Int64 }

// note takes the sizes of a stream that has ended. Each smaller message takes a quarter off.
func (z *sizes) note(s *tunnel.Stream) {
	z.request.Store(max(s.Sent(), z.request.Load()/4*3))
	z.response.Store(max(s.Received(), z.response.Load()/4*3))
}

// serviceSizes are what a new client starts with. Ports that share a slot only get worse estimates.
type serviceSizes struct {
	seed  maphash.Seed
	slots [1024]sizes
}

func (all *serviceSizes) of(port federation.ServicePort) *sizes {
	return &all.slots[maphash.Comparable(all.seed, port)%uint64(len(all.slots))]
}

// expect estimates the sizes of a request and its response. length is the request's; negative is unknown.
func (b *backend) expect(length int64) (request, response int64) {
	if length < 0 {
		length = cmp.Or(b.own.request.Load(), b.usual.request.Load())
	}
	return length, cmp.Or(b.own.response.Load(), b.usual.response.Load())
}
