// Package record carries the records of a TLS 1.3 connection (RFC 8446, section 5) whose
// handshake crypto/tls has done.
//
// It owns the connection from the end of the handshake on: keys, records and their
// buffers. crypto/tls does the handshake, and with it all that proves identity; it hands
// over the two traffic secrets by its key log, which here goes to memory. What is gained:
// one system call for several records, no buffer held by a connection that is idle, and
// no stack of a handshake. On the wire nothing is different, and the peer may use
// crypto/tls or any other implementation.
//
// Client and Server return crypto/tls's own connection where the cipher suite is not one
// that is carried here (ChaCha20-Poly1305, for processors without AES).
//
// A Session adds connections to one that has proved itself, by the one handshake that crypto/tls
// does not have over TCP: a pre-shared key alone, with early data (sections 2.2 and 2.3).
//
// One goroutine may read while another writes; Close may be called by anyone.
//
// Invariants:
//  1. No sequence number is used twice with one key: a write that has failed is the last.
//  2. A key seals no more than rekeyAfter records; then, or when the peer asks for it, the
//     next one takes its place (KeyUpdate).
//  3. No length from the wire is believed beyond what a record may have, and no plaintext
//     is given out before its tag has been checked.
//  4. A connection that waits for its peer holds no buffer, unless a part of a record has
//     come.
//  5. The reader never writes.
//  6. A pre-shared key admits one connection, and only of a peer whose certificates would be
//     admitted now.
package record
