// Package http1 finds where HTTP/1 messages end (RFC 9112), and changes nothing in them.
//
// It judges only what framing needs. Methods, targets and the spelling of fields are the pod's to
// judge. It does no I/O.
//
// Invariants:
//  1. A request is accepted only if every conforming parser finds the same end for it.
//  2. Head.AppendTo gives the bytes that were parsed, less the hop-by-hop lines.
package http1

import (
	"bytes"
	"iter"
	"strings"
)

// The values of Head.Length that are not a number of bytes.
const (
	Chunked    = -1
	UntilClose = -2
)

// Head is a start line and its header section.
type Head struct {
	// Raw is the head as it came, with the empty line that ends it.
	Raw string
	// Method and Target are set for a request, Status for a response.
	Method, Target string
	Status         int
	// Version10 is true for HTTP/1.0.
	Version10 bool
	// Persistent says that the sender will go on using the connection after this message.
	Persistent bool
	// Irregular marks a response with bare line feeds or folded lines, or one that announces a body that it must
	// not have. Its connection is not to be reused.
	Irregular bool
	// Length is the body's length, Chunked or UntilClose.
	Length int64

	fields  string    // the part of Raw between the start line and the empty line
	start   int       // the start line's length
	options []string  // the names in Connection
	option  [1]string // holds options while there is only one, as is usual
	hasHops bool      // some line is hop-by-hop
	// absent has the nameBits that no line has, so that most lookups in vain read nothing. It is 0 after lines have been added.
	absent uint64
}

// nameBit is one of 64 bits for a field's name, in any letter case. The name is not empty.
func nameBit(name string) uint64 { return 1 << (uint(5*len(name)+int(name[0]|0x20)) % 64) } //nolint:gosec // positive

// HeadLen returns the length of the head with which b begins, or 0 if its end has not come yet. The
// first scanned bytes are known not to hold the whole head.
func HeadLen(b []byte, scanned int) int {
	for at := max(scanned-2, 0); ; {
		i := bytes.IndexByte(b[at:], '\n')
		if i < 0 {
			return 0
		}
		at += i + 1
		switch rest := b[at:]; {
		case bytes.HasPrefix(rest, []byte("\n")):
			return at + 1
		case bytes.HasPrefix(rest, []byte("\r\n")):
			return at + 2
		}
	}
}

// Values yields the value of each line with that name, in any letter case.
func (h *Head) Values(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if name == "" || h.absent&nameBit(name) != 0 {
			return
		}
		for line := range strings.Lines(h.fields) {
			if len(line) > len(name) && line[len(name)] == ':' && equalFold(line[:len(name)], name) && !yield(trim(line[len(name)+1:])) {
				return
			}
		}
	}
}

// Get returns the first value of a field, or "".
func (h *Head) Get(name string) string {
	for value := range h.Values(name) {
		return value
	}
	return ""
}

// AppendTo appends the head without its hop-by-hop lines. Unless connection is empty, it adds a
// Connection line with that value.
func (h *Head) AppendTo(b []byte, connection string) []byte {
	b = append(b, h.Raw[:h.start]...)
	if h.hasHops {
		b = h.appendEndToEnd(b)
	} else {
		b = append(b, h.fields...)
	}
	if connection != "" {
		b = append(append(append(b, "Connection: "...), connection...), "\r\n"...)
	}
	return append(b, h.Raw[h.start+len(h.fields):]...)
}

func (h *Head) appendEndToEnd(b []byte) []byte {
	keep := true
	for line := range strings.Lines(h.fields) {
		if !isSpace(line[0]) { // a folded line shares the fate of the line that it continues
			name, _, _ := strings.Cut(line, ":")
			keep = !h.hopByHop(name)
		}
		if keep {
			b = append(b, line...)
		}
	}
	return b
}

func (h *Head) hopByHop(name string) bool {
	switch {
	case isOneOf(name, "Connection", "Keep-Alive", "Proxy-Connection"):
		return true
	case h.Method != "" && isOneOf(name, "Upgrade", "HTTP2-Settings"):
		return true
	case isOneOf(name, "Content-Length", "Transfer-Encoding", "Host", "TE"):
		return false // the body goes on as it is, so Connection cannot take away what describes it
	}
	return isOneOf(name, h.options...)
}

// equalFold compares ASCII only: strings.EqualFold alone takes the Kelvin sign for a k.
func equalFold(a, b string) bool { return len(a) == len(b) && strings.EqualFold(a, b) }

func isOneOf(name string, names ...string) bool {
	for _, n := range names {
		if equalFold(name, n) {
			return true
		}
	}
	return false
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' }

func trim(s string) string {
	for s != "" && isSpace(s[0]) {
		s = s[1:]
	}
	for n := len(s) - 1; n >= 0 && (isSpace(s[n]) || s[n] == '\r' || s[n] == '\n'); n-- {
		s = s[:n]
	}
	return s
}
