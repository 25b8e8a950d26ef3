package admission

import (
	"sync/atomic"
	"time"
)

// Between two looks at memory a burst can bring more connections than fit, and what one costs shows
// only when it has its tunnel. So each look says how many there may be until the next one.

const (
	// connectionBytes is what a new connection with a new tunnel takes, the kernel's part and
	// stacks that have not shrunk yet included.
	connectionBytes = 64 << 10
	// showsWithin is after how long a look sees that.
	showsWithin = 500 * time.Millisecond
)

// credit counts the connections that are held. The zero value has no bound.
type credit struct {
	held atomic.Int64
	most atomic.Int64 // 0 is no bound

	// Those of grant: how many were held at two earlier looks, and when the later one was.
	older, newer int64
	turned       time.Time
}

func (c *credit) take() bool {
	if most := c.most.Load(); c.held.Add(1) > most && most > 0 {
		c.held.Add(-1)
		return false
	}
	return true
}

// grant allows what a look has room for, beyond the connections that show in it.
func (c *credit) grant(m memory, now time.Time) {
	held := c.held.Load()
	if now.Sub(c.turned) >= showsWithin {
		c.older, c.newer, c.turned = c.newer, held, now
	}
	most := int64(0)
	if left, bounded := m.left(); bounded {
		most = min(c.older, c.newer, held) + max(1, int64(left/connectionBytes))
	}
	c.most.Store(most)
}
