package socket

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
)

// TLSClient authenticates both ends of raw as the client. The caller closes raw after an error.
func TLSClient(ctx context.Context, raw net.Conn, config *tls.Config) (*tls.Conn, error) {
	conn := tls.Client(&RecordBatcher{Conn: raw}, fullRecords(config))
	done := make(chan error, 1)
	// A handshake needs a large stack. This goroutine ends with it; the caller's may live as long
	// as the connection.
	go func() { done <- conn.HandshakeContext(ctx) }()
	if err := <-done; err != nil {
		return nil, err
	}
	return conn, nil
}

// TLSServer returns the server's end of raw, before its handshake.
func TLSServer(raw net.Conn, config *tls.Config) *tls.Conn {
	return tls.Server(&RecordBatcher{Conn: raw}, fullRecords(config))
}

func fullRecords(config *tls.Config) *tls.Config {
	if config.DynamicRecordSizingDisabled {
		return config
	}
	config = config.Clone()
	config.DynamicRecordSizingDisabled = true
	return config
}

// batchSize holds four full TLS records and some short ones.
const batchSize = 68 << 10

var batches = sync.Pool{New: func() any { return new([batchSize]byte) }}

// RecordBatcher is the connection below TLS. Between Begin and Flush it collects what is written.
// All cryptography is crypto/tls's, which writes each record by itself.
type RecordBatcher struct {
	net.Conn
	mu    sync.Mutex // crypto/tls also writes from the reader's goroutine, to answer a key update
	batch []byte     // nil outside a batch
}

// NetConn is the connection below.
func (b *RecordBatcher) NetConn() net.Conn { return b.Conn }

// Begin starts a batch.
func (b *RecordBatcher) Begin() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.batch = batches.Get().(*[batchSize]byte)[:0] //nolint:errcheck // the pool has nothing else
}

// Write implements net.Conn. A batch that is full is written, and goes on.
func (b *RecordBatcher) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(p) > cap(b.batch)-len(b.batch) {
		if err := b.writeBatch(); err != nil {
			return 0, err
		}
	}
	if len(p) > cap(b.batch) {
		return b.Conn.Write(p)
	}
	b.batch = append(b.batch, p...)
	return len(p), nil
}

// Flush writes the batch and ends it.
func (b *RecordBatcher) Flush() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	err := b.writeBatch()
	batches.Put((*[batchSize]byte)(b.batch[:batchSize]))
	b.batch = nil
	return err
}

func (b *RecordBatcher) writeBatch() error {
	if len(b.batch) == 0 {
		return nil
	}
	_, err := b.Conn.Write(b.batch)
	b.batch = b.batch[:0]
	return err
}
