package mux

import (
	"cmp"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/process/batch"
	"github.com/causeway-mesh/causeway/gateway/process/worker"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// ErrCanceled is returned by a Write that was called off before its turn. Nothing was written.
var ErrCanceled = errors.New("write is called off")

// recordSize is the most plaintext that one TLS record holds.
const recordSize = 16 << 10

// queues has the memory for frames that wait: an idle connection holds none.
var queues = sync.Pool{New: func() any { return new([]byte) }}

// maxPooledQueue keeps the rare long queue out of the pool.
const maxPooledQueue = 128 << 10

// Writer writes the frames of all streams to one connection. Small frames are queued, and go out
// together with the next write; large ones are written by their senders, in the order of arrival.
type Writer struct {
	conn      net.Conn
	batcher   *socket.RecordBatcher // below conn; nil is none
	failed    func(error)
	flushFunc func()        // is flush: to make the method value anew would allocate
	turn      chan struct{} // holds a value while somebody writes; senders wait to put theirs in
	records   atomic.Int64
	work      sync.WaitGroup

	mu      sync.Mutex
	queue   *[]byte     // nil while it is empty
	flusher bool        // a goroutine is on its way to write the queue
	late    *time.Timer // of FlushLater
	armed   bool        // late runs
	err     error       // nothing is queued or written once it is set
	lost    bool        // frames that were queued have not been written
}

// NewWriter returns a writer to conn. failed is told the error of the first write that fails.
func NewWriter(conn net.Conn, failed func(error)) *Writer {
	w := &Writer{conn: conn, failed: failed, turn: make(chan struct{}, 1)}
	w.flushFunc = w.flush
	if upper, ok := conn.(interface{ NetConn() net.Conn }); ok {
		w.batcher, _ = upper.NetConn().(*socket.RecordBatcher)
	}
	return w
}

// Queue adds whole frames to what the next write begins with, and returns how many bytes wait then.
// It never blocks. The caller sees to that write, by FlushSoon or Write.
func (w *Writer) Queue(frames []byte) (backlog int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		w.lost = true
		return 0
	}
	if w.queue == nil {
		w.queue = queues.Get().(*[]byte) //nolint:errcheck // the pool has nothing else
	}
	*w.queue = append(*w.queue, frames...)
	return len(*w.queue)
}

// Backlog is how many bytes are queued.
func (w *Writer) Backlog() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.queue == nil {
		return 0
	}
	return len(*w.queue)
}

// FlushSoon has the queue written by another goroutine. With gather, that one first lets others run
// that may have frames to add. It never blocks.
func (w *Writer) FlushSoon(gather bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.flusher || w.queue == nil || w.err != nil {
		return
	}
	w.flusher = true
	w.work.Add(1) // under the lock: Close comes before or after, so Wait sees it
	if gather {
		batch.GoLast(w.flushFunc)
	} else {
		go w.flushFunc()
	}
}

func (w *Writer) flush() {
	defer w.work.Done()
	worker.Deepen()
	w.turn <- struct{}{}
	_ = w.write(nil, true) // failed has been told
}

// maxDelay is how long FlushLater waits. It is small beside the 10 ms by which an answer may be late.
const maxDelay = 2 * time.Millisecond

// FlushLater leaves the queue for the next write, and makes one if none comes within maxDelay.
func (w *Writer) FlushLater() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.flusher || w.armed || w.queue == nil || w.err != nil {
		return
	}
	if w.armed = true; w.late == nil {
		w.late = time.AfterFunc(maxDelay, func() { w.FlushSoon(false) })
	} else {
		w.late.Reset(maxDelay)
	}
}

// Write waits for its turn, then writes the queue and frame, which may be nil. cancel ends the wait
// for the turn, but not a write that has begun. Without a frame it succeeds if all that was queued has
// been written, even if the Writer has been closed since.
func (w *Writer) Write(frame []byte, cancel <-chan struct{}) error {
	select {
	case w.turn <- struct{}{}:
	default:
		select {
		case w.turn <- struct{}{}:
		case <-cancel:
			w.FlushSoon(false)
			return ErrCanceled
		}
	}
	return w.write(frame, false)
}

// Finish writes the queue, and then is Close.
func (w *Writer) Finish(cause error) error {
	w.turn <- struct{}{}
	w.mu.Lock()
	queue, err := w.queue, w.err
	w.queue, w.err = nil, cmp.Or(err, cause)
	w.mu.Unlock()
	if err == nil && queue != nil {
		if err = w.send(*queue, nil); err != nil {
			w.fail(err)
		}
	}
	<-w.turn
	return err
}

// write has the turn, and gives it up.
func (w *Writer) write(frame []byte, flusher bool) error {
	w.mu.Lock()
	queue, err := w.queue, w.err
	w.queue, w.flusher = nil, w.flusher && !flusher
	needless := frame == nil && !w.lost
	if w.armed {
		w.armed = false
		w.late.Stop()
	}
	w.mu.Unlock()
	if err != nil {
		<-w.turn
		if needless {
			return nil
		}
		return err
	}
	if queue == nil {
		err = w.send(nil, frame)
	} else {
		if len(*queue)+len(frame) <= recordSize {
			*queue, frame = append(*queue, frame...), nil
		}
		err = w.send(*queue, frame)
		if *queue = (*queue)[:0]; cap(*queue) <= maxPooledQueue {
			queues.Put(queue)
		}
	}
	if err != nil {
		w.fail(err)
	}
	<-w.turn
	if err != nil {
		w.failed(err)
	}
	return err
}

// send writes two pieces, of which either may be empty, in as few system calls as it can.
func (w *Writer) send(first, second []byte) (err error) {
	batch := w.batcher != nil && len(first)+len(second) > recordSize
	if batch {
		w.batcher.Begin()
	}
	for _, piece := range [...][]byte{first, second} {
		if len(piece) > 0 && err == nil {
			w.records.Add(int64((len(piece) + recordSize - 1) / recordSize))
			_, err = w.conn.Write(piece)
		}
	}
	if batch {
		if flushed := w.batcher.Flush(); err == nil {
			err = flushed
		}
	}
	return err
}

// Records is how many TLS records have been written.
func (w *Writer) Records() int64 { return w.records.Load() }

// Close drops the queue, and makes all later writes fail with the first cause.
func (w *Writer) Close(cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err, w.queue, w.lost = cause, nil, w.queue != nil
	}
}

// fail is Close after a write that has failed.
func (w *Writer) fail(cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err, w.queue, w.lost = cmp.Or(w.err, cause), nil, true
}

// Wait returns when the goroutines of FlushSoon have ended. Close the Writer and its connection first.
func (w *Writer) Wait() { w.work.Wait() }
