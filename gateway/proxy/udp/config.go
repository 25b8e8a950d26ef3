package udp

import "time"

// Config bounds the flows of one side of a gateway. All values are positive.
type Config struct {
	// MaxFlows bounds the flows. A new one beyond it evicts one that is not in use.
	MaxFlows int
	// Idle ends a flow without a datagram in either direction.
	Idle time.Duration
	// AnsweredIdle replaces Idle for a flow of one or two datagrams with as many answers, and CrowdedIdle does
	// while more than an eighth of MaxFlows are open. A resolver makes such a flow for each lookup, and never uses it again.
	AnsweredIdle, CrowdedIdle time.Duration
	// MaxDelay is how long a datagram may wait in a queue.
	MaxDelay time.Duration
	// QueueBytes bounds the queue of one flow, and TotalQueueBytes all of them beyond the first
	// 2 KiB of each.
	QueueBytes, TotalQueueBytes int
}

// DefaultConfig has the idle times of Linux's connection tracking. Its queue holds 0.8 s of 10,000
// datagrams of 512 bytes a second: enough to open a stream on a long link and let its credit grow.
func DefaultConfig() Config {
	return Config{
		MaxFlows: 4096, Idle: 2 * time.Minute, AnsweredIdle: 30 * time.Second, CrowdedIdle: 2 * time.Second,
		MaxDelay: 2 * time.Second, QueueBytes: 4 << 20, TotalQueueBytes: 16 << 20,
	}
}
