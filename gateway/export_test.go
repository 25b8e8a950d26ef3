package gateway

import (
	"sync"
	"time"
)

// HurryWatchdog makes a gateway count as stuck after 600 ms.
func HurryWatchdog(c *Config) { c.watchdogTick = 20 * time.Millisecond }

// TableLock is held while a table is applied.
func (g *Gateway) TableLock() sync.Locker { return g.rules.Locks()[0] }

// AwaitHandshakes lets connections to the one port stay silent for as long as a test runs.
func AwaitHandshakes(c *Config) { c.handshakeTimeout = time.Hour }
