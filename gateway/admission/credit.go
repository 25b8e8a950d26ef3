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

	// Those of grant: two earlier looks, and when the later one was.
	older, newer granted
	turned       time.Time
}

func (c *credit) take() bool {
	if most := c.most.Load(); c.held.Add(1) > most && most > 0 {
		c.held.Add(-1)
		return false
	}
	return true
}

// granted is how many connections were held at a look, and how many it has allowed.
type granted struct{ held, most int64 }

// grant allows what a look has room for, beyond the connections that surely show in it. The others
// show in part: lest they count twice, what was allowed before they came holds as far as it still fits.
func (c *credit) grant(m memory, now time.Time) {
	left, bounded := m.left()
	held, room := c.held.Load(), max(1, int64(left/connectionBytes))
	if now.Sub(c.turned) >= showsWithin {
		c.older, c.newer, c.turned = c.newer, granted{held, min(c.newer.held, held) + room}, now
	}
	most := min(max(min(c.older.held, c.newer.held)+room, c.older.most, c.newer.most), held+room)
	if !bounded {
		most = 0
	}
	c.most.Store(most)
}
