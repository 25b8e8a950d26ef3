package h2

import (
	"bytes"
	"testing"
)

// The memory limit counts data, so frames just above half a chunk must not take a whole one each.
func TestQueuedFramesTakeLittleMoreMemoryThanTheirData(t *testing.T) {
	var q chunks
	var sent, got []byte
	for i := range byte(100) {
		frame := bytes.Repeat([]byte{i}, maxFrame/2+5)
		q.append(frame)
		sent = append(sent, frame...)
	}
	memory := 0
	for !q.empty() {
		c := q.take()
		got, memory = append(got, c.data...), memory+cap(c.data)
	}
	if !bytes.Equal(got, sent) || memory > len(sent)+maxFrame {
		t.Errorf("%d bytes take %d, and %d come out", len(sent), memory, len(got))
	}
}
