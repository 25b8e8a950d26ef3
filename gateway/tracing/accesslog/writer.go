package accesslog

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"iter"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/gateway/process/batch"
)

const (
	// queueSize is how many entries may wait for the output.
	queueSize = 4096
	// batchBytes is the size from which no further line joins a write.
	batchBytes = 32 << 10
	// flushTimeout is how long Run waits for the output at its end.
	flushTimeout = time.Second
)

// Writer passes entries to an output that may be slow or blocked.
type Writer struct {
	out     io.Writer
	queue   *batch.Queue[*Entry] // from Add to Run; full = the entry is dropped
	lines   bytes.Buffer         // Run's
	dropped prometheus.Counter
}

// New starts nothing. dropped counts the entries that the output has not taken.
func New(out io.Writer, dropped prometheus.Counter) *Writer {
	return &Writer{out: out, queue: batch.NewQueue[*Entry](queueSize), dropped: dropped}
}

// Add queues an entry, which the caller must not change afterwards.
func (w *Writer) Add(e *Entry) {
	if !w.queue.Add(e) {
		w.dropped.Inc()
	}
}

// Run writes until ctx ends and the queue is empty. A write to a full pipe cannot be interrupted, so after
// flushTimeout Run leaves it behind.
func (w *Writer) Run(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		w.queue.Run(ctx, w.write)
	}()
	<-ctx.Done()
	select {
	case <-done:
	case <-time.After(flushTimeout):
	}
}

// write sends entries in few writes.
func (w *Writer) write(entries iter.Seq[*Entry]) {
	encoder := json.NewEncoder(&w.lines)
	for e := range entries {
		if err := encoder.Encode(e); err != nil {
			w.dropped.Inc()
		}
		if w.lines.Len() >= batchBytes {
			w.flush()
		}
	}
	if w.lines.Len() > 0 {
		w.flush()
	}
}

func (w *Writer) flush() {
	if n, err := w.out.Write(w.lines.Bytes()); err != nil {
		w.dropped.Add(float64(bytes.Count(w.lines.Bytes()[n:], []byte("\n"))))
	}
	w.lines.Reset()
}
