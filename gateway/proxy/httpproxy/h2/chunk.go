package h2

import (
	"math/bits"
	"sync"
)

// chunk is data that a stream has received, up to one frame of it.
type chunk struct {
	data []byte
	next *chunk
}

// A chunk's capacity is a power of two from minChunk to maxFrame, so it takes less than twice the memory of its data.
const minChunk, chunkSizes = 64, 9

// chunkPools has the unused chunks of each capacity.
var chunkPools [chunkSizes]sync.Pool

// chunkClass is the index of the least capacity that holds n bytes. n must be positive.
func chunkClass(n int) int { return bits.Len(uint(n-1) / minChunk) } //nolint:gosec // not negative

// newChunk returns an empty chunk for n bytes.
func newChunk(n int) *chunk {
	class := chunkClass(n)
	if c, ok := chunkPools[class].Get().(*chunk); ok {
		return c
	}
	return &chunk{data: make([]byte, 0, minChunk<<class)}
}

// free gives the chunk's memory to other streams. c may be nil.
func (c *chunk) free() {
	if c != nil {
		c.data, c.next = c.data[:0], nil
		chunkPools[chunkClass(cap(c.data))].Put(c)
	}
}

// chunks is a queue of data.
type chunks struct{ first, last *chunk }

func (q *chunks) empty() bool { return q.first == nil }

// append copies a frame's data. It fills each chunk before it begins the next, so that a queue takes little more memory than its data.
func (q *chunks) append(data []byte) {
	if last := q.last; last != nil && len(last.data) < maxFrame && len(last.data)+len(data) > maxFrame {
		fits := maxFrame - len(last.data)
		q.append(data[:fits])
		data = data[fits:]
	}
	switch last := q.last; {
	case len(data) == 0:
		return
	case last == nil:
		q.first = newChunk(len(data))
		q.last = q.first
	case len(last.data)+len(data) > maxFrame:
		last.next = newChunk(len(data))
		q.last = last.next
	case len(last.data)+len(data) > cap(last.data):
		larger := newChunk(len(last.data) + len(data))
		last.data, larger.data = append(larger.data, last.data...), last.data
		larger.free()
	}
	q.last.data = append(q.last.data, data...)
}

// take removes the first chunk.
func (q *chunks) take() *chunk {
	c := q.first
	q.first, c.next = c.next, nil
	if q.first == nil {
		q.last = nil
	}
	return c
}
