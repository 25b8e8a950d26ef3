package fault

import (
	"math/rand/v2"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// delayedBytes bounds what is held back of one connection to a peer. It is about Linux's largest TCP window.
const delayedBytes = 4 << 20

func drawDelay(f federation.Fault) time.Duration {
	if f.Jitter <= 0 {
		return f.Delay
	}
	return f.Delay + rand.N(f.Jitter)
}

// linkDelay draws the time by which what a peer sends now arrives later; 0 is no delay.
func (i *Injector) linkDelay(peer way) (sum time.Duration) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, h := range i.book.cuts(i.deps.Instance, peer, federation.ServiceName{}) {
		// In a drill of a cluster both ends are deaf. Only the end outside delays, so that a round trip grows once.
		if h.Kind == federation.FaultDelay && h.deaf && h.outside {
			sum += drawDelay(h.Fault)
		}
	}
	return sum
}

// delay slows what arrives on a connection to a peer down, for as long as a drill says so.
func (i *Injector) delay(c *socket.Conn, peer way) {
	if i.linkDelay(peer) > 0 {
		c.Delay(func() time.Duration { return i.linkDelay(peer) }, delayedBytes)
	}
}
