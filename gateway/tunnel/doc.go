// Package tunnel carries client connections as streams over warm, mutually authenticated
// connections between two gateways.
//
// It owns the frames, the life of a stream, and the Path to each peer gateway, which joins a pool of
// tunnels, a dialer and a prober (internal/). Many streams share a data tunnel, each
// with credit of its own; a heartbeat connection carries none. It leaves to others who may call
// (gateway/ingress), where to go (gateway/upstream/balance) and when to try again elsewhere (gateway/upstream).
//
// A Tunnel, a Stream, a Path and a Set may be used from any goroutine. Run of each blocks until
// everything it started has ended.
//
// Invariants:
//  1. A tunnel ends if the peer's HELLO is below federation.MinLevel. Until that HELLO, it carries at most
//     one stream.
//  2. A stream's receiver sees a clean end only after the sender's FIN and all bytes before it.
//     Every other end is a reset.
//  3. The goroutine that reads a tunnel never waits to write to it, and never
//     waits for a stream's local end.
//  4. No clock is compared with another machine's: lateness is what a frame took
//     beyond the fastest frame seen lately on the same tunnel.
//  5. A peer that exceeds its credit, reuses a stream's number, opens more than MaxStreams or does
//     not read loses its tunnel.
//  6. A connection that is silent by itself is found and replaced: a data tunnel within two
//     keepalives and a quarter. A slow reader is not silence.
//  7. Every length from the wire is checked before a byte of it is stored.
package tunnel
