package h2

import (
	"errors"
	"time"
)

const (
	// A peer with open streams that has been silent for probeAfter is probed. It has probeTimeout to answer,
	// which is the default of gRPC's keepalive.
	probeAfter, probeTimeout = 5 * time.Second, 20 * time.Second
)

var errSilent = errors.New("the pod does not answer any more: it hangs, or its node is gone")

// liveness is what Probe remembers.
type liveness struct {
	heard       bool // a frame has come since the last call
	silentSince time.Time
	asked       bool
}

// Probe ends a connection whose peer has stopped reading it. It is to be called about once a second.
//
// We answer clients' PINGs ourselves, so their keepalive cannot find such a peer. The probe is an empty SETTINGS
// frame: a peer must acknowledge that too, and gRPC servers, which limit PINGs, do not count it.
func (c *Conn) Probe() {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := &c.liveness
	switch silence := time.Since(l.silentSince); {
	case l.heard || len(c.streams) == 0 || c.err != nil || l.silentSince.IsZero():
		*l = liveness{silentSince: time.Now()}
	case !l.asked && silence >= probeAfter:
		*l = liveness{silentSince: time.Now(), asked: true}
		c.queued(c.out.framer.WriteSettings())
	case l.asked && silence >= probeTimeout:
		c.end(errSilent)
		go c.transport.Close() //nolint:errcheck // Run reports the cause
	}
}
