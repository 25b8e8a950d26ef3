package mux

import "sync"

// chunkSize is small enough for the unused end of a chunk not to matter beside BaseWindow.
const chunkSize = 8 << 10

type chunk struct {
	next       *chunk
	start, end int
	data       *[chunkSize]byte
}

var chunks = sync.Pool{New: func() any { return &chunk{data: new([chunkSize]byte)} }}

// Buffer is a queue of bytes that holds no memory while it is empty.
type Buffer struct {
	// Budget is told how many bytes it holds; nil is nobody.
	Budget     *Budget
	head, tail *chunk
	length     int
}

// Len is how many bytes it holds.
func (b *Buffer) Len() int { return b.length }

// Append copies p to the end.
func (b *Buffer) Append(p []byte) {
	b.count(len(p))
	for len(p) > 0 {
		if b.tail == nil || b.tail.end == chunkSize {
			c := chunks.Get().(*chunk) //nolint:errcheck // the pool has nothing else
			if b.tail == nil {
				b.head = c
			} else {
				b.tail.next = c
			}
			b.tail = c
		}
		n := copy(b.tail.data[b.tail.end:], p)
		b.tail.end, p = b.tail.end+n, p[n:]
	}
}

// Peek fills pieces, up to its capacity, with the first bytes. They stay valid until Discard, also
// beside an Append.
func (b *Buffer) Peek(pieces [][]byte) [][]byte {
	for c := b.head; c != nil && len(pieces) < cap(pieces); c = c.next {
		pieces = append(pieces, c.data[c.start:c.end])
	}
	return pieces
}

// Take moves the first bytes to p, and returns how many.
func (b *Buffer) Take(p []byte) int {
	n := 0
	for c := b.head; c != nil && n < len(p); c = c.next {
		n += copy(p[n:], c.data[c.start:c.end])
	}
	b.Discard(n)
	return n
}

// Discard drops the first n bytes.
func (b *Buffer) Discard(n int) {
	b.count(-n)
	for n > 0 {
		c := b.head
		step := min(n, c.end-c.start)
		if c.start, n = c.start+step, n-step; c.start == c.end {
			b.head = c.next
			*c = chunk{data: c.data}
			chunks.Put(c)
		}
	}
	if b.head == nil {
		b.tail = nil
	}
}

func (b *Buffer) count(n int) {
	if b.length += n; b.Budget != nil && n != 0 {
		b.Budget.buffered.Add(int64(n))
	}
}
