package httpproxy

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/process/bulk"
)

// Exchange is the way of one request to a pod, and of its response back.
type Exchange interface {
	// Write sends the next part of the request, and Read waits for the next part of the response. They may
	// be called at the same time. After a Write has failed, Read says why, or returns what the pod has sent.
	Write(Part) error
	Read() (Part, error)
	// CloseWrite passes on that the client has closed its sending side.
	CloseWrite()
	// Abort ends Write and Read. Anybody may call it.
	Abort()
	// Close gives everything back. The reader calls it, once.
	Close(Result)
}

// Limits time one try.
type Limits struct {
	// PerTry ends the try unless the response begins so soon after the request's end. 0 is no bound.
	PerTry time.Duration
	// Deadline is after how long the try's context ends, if that is known.
	Deadline time.Duration
	// Fair is the least time in which a sound pod can be expected to answer. One that is given less is not
	// blamed for being late.
	Fair time.Duration
	// Unaccepted says that the request may be refused until Response is called. All of it is kept until then.
	Unaccepted bool
	// Cluster and Pod judge the try; either may be nil.
	Cluster Judge
	Pod     *PodExchange
	// Failures are further statuses that count as failures of the cluster.
	Failures []int
	// Pacer slows large bodies down as those of Port. It is nil on a tunnel's stream, which does that itself.
	Pacer bulk.Pacer
	Port  *federation.ServicePort
}

// Timeout is how long a pod has for the head of its response; 0 is for ever.
func (l Limits) Timeout() time.Duration {
	if l.PerTry == 0 || l.Deadline == 0 {
		return l.PerTry + l.Deadline
	}
	return min(l.PerTry, l.Deadline)
}

// Try is a request on an exchange.
type Try struct {
	r        *Request
	x        Exchange
	ctx      context.Context
	limits   Limits
	began    time.Time
	unwatch  func() bool
	uploader sync.WaitGroup
	seen     observed // the handler's
	sized    bool     // the handler's: the response's body has a known length, and has not come with the head
	download download // the handler's: the progress of a sized body
	// left says that the client has closed its sending side after waiting for the response. It has most likely given up.
	left atomic.Bool
	// streamed says that the request was not at hand when the try began.
	streamed bool
	// excused is the uploader's: how much of the upload's time the judges have been told of.
	excused time.Duration

	// Guarded by the request's lock.
	timer     *time.Timer
	timedOut  bool
	written   int  // bytes of the body
	sent      bool // all of the request
	listening bool // Response has been called
	answered  bool
	uploading time.Duration // see Request.Uploading
}

// upload sends the request from p on. Response tells of what goes wrong.
func (t *Try) upload(p Part) {
	var body bulk.Transfer
	for offset, err := 0, error(nil); err == nil && t.write(p) == nil; p, err = t.r.next(t, offset) {
		offset += len(p.Data)
		if t.wrote(offset, p.End); p.End {
			t.passHalfClose()
			return
		}
		t.pace(&body, p)
	}
}

// pace counts a part of a body that has been sent, and returns when the next one may follow.
func (t *Try) pace(body *bulk.Transfer, p Part) {
	if t.limits.Pacer != nil {
		body.Add(len(p.Data))
		body.Wait(t.limits.Pacer, bulk.Flow{Port: *t.limits.Port})
	}
}

// write sends a part. The upload's time is noted before the last one goes, because the response may come before Write returns.
func (t *Try) write(p Part) error {
	if t.streamed {
		t.excuseUpload()
	}
	if p.End && t.streamed {
		t.r.mu.Lock()
		t.uploading = time.Since(t.began)
		t.r.mu.Unlock()
	}
	return t.x.Write(p)
}

// wrote notes how far the request has been sent.
func (t *Try) wrote(offset int, end bool) {
	r := t.r
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current != t {
		return
	}
	t.written, t.sent = offset, end
	t.dropBody()
	if end && !t.answered && t.limits.PerTry > 0 {
		t.timer = time.AfterFunc(t.limits.PerTry, t.expire)
	}
}

// dropBody drops the kept body once more than MaxReplay of it has been written and accepted, and no reader can
// add to it. A tunnel stream's credit bounds what is written before its acceptance. The caller holds the lock.
func (t *Try) dropBody() {
	r := t.r
	if t.written <= MaxReplay || t.written < len(r.kept.Data) || r.kept.End && !t.sent || t.limits.Unaccepted && !t.listening {
		return
	}
	if r.reading.TryLock() {
		r.dropped, r.kept.Data = true, nil
		r.reading.Unlock()
	}
}

func (t *Try) expire() {
	t.r.mu.Lock()
	t.timedOut = !t.answered
	late := t.timedOut
	t.r.mu.Unlock()
	if late {
		t.x.Abort()
	}
}

// TimedOut says whether Limits.PerTry has ended the try.
func (t *Try) TimedOut() bool {
	t.r.mu.Lock()
	defer t.r.mu.Unlock()
	return t.timedOut
}

// atOnce is how soon a client closes its sending side if it does so with each request, and still wants the response.
const atOnce = 20 * time.Millisecond

func (t *Try) passHalfClose() {
	t.r.mu.Lock()
	due := t.r.halfClosed && t.sent && t.listening && t.r.current == t
	left := due && !t.answered && t.r.halfClosedAt.Sub(t.began) >= atOnce
	t.r.mu.Unlock()
	if left && !t.left.Swap(true) {
		t.tell(Abandoned)
	}
	if due {
		t.x.CloseWrite()
	}
}

// Response waits for the final head, and returns it with what has come behind it. Informational responses go
// to the client meanwhile. On a tunnel stream it is called after the peer has accepted.
func (t *Try) Response() (Part, error) {
	t.r.mu.Lock()
	t.listening = true
	t.dropBody()
	t.r.mu.Unlock()
	t.passHalfClose()
	p, err := t.x.Read()
	for err == nil && p.Head.informational() {
		if err = t.r.write(p); err == nil {
			p, err = t.x.Read()
		}
	}
	t.r.mu.Lock()
	if t.answered = true; t.timedOut {
		err = ErrTimeout
	}
	t.r.mu.Unlock()
	if p, err = t.observe(p, err); err == nil {
		t.tellHead(p)
	}
	return p, err
}

func (t *Try) observe(p Part, err error) (Part, error) {
	if err == nil {
		if t.seen.part(p); t.sized {
			t.tellProgress(p)
		}
		return p, nil
	}
	if deadline, bounded := t.ctx.Deadline(); bounded && !time.Now().Before(deadline) {
		<-t.ctx.Done() // a gRPC server resets the stream at the same deadline, and its timer may fire before ours
	}
	if t.ctx.Err() != nil {
		err = context.Cause(t.ctx)
	}
	t.seen.err = err
	return Part{}, err
}

// Relay sends the response to the client, from p on. An error has broken it off.
func (t *Try) Relay(p Part) (err error) {
	var body bulk.Transfer
	for err == nil {
		if err = t.r.write(p); err == nil && p.End {
			t.awaitUpload()
			return nil
		}
		if err == nil {
			t.pace(&body, p)
			p, err = t.readBody()
		}
	}
	t.r.failure = err
	return err
}

// awaitUpload lets an HTTP/1 request go on behind its response: the pod may still be reading it. In HTTP/2
// the response ends the stream.
func (t *Try) awaitUpload() {
	if !t.r.Head.HTTP2() {
		t.uploader.Wait()
	}
}

// maxHeld bounds the body of a response that is kept during another try, and holdWithin the wait for its end.
const maxHeld, holdWithin = 16 << 10, time.Second

// Hold reads a response to its end, from p on, for Request.Respond. If that is too long, it returns false
// and what Relay has to begin with. If it breaks off or stalls, it returns the error.
func (t *Try) Hold(p Part) (held Part, whole bool, err error) {
	held = p
	if held.Data = slices.Clone(p.Data); !p.End {
		defer time.AfterFunc(holdWithin, t.x.Abort).Stop()
	}
	for !held.End && len(held.Data) <= maxHeld {
		if p, err = t.observe(t.x.Read()); err != nil {
			return Part{}, false, err
		}
		held.Data, held.Trailer, held.End = append(held.Data, p.Data...), p.Trailer, p.End
	}
	return held, len(held.Data) <= maxHeld, nil
}

// Close ends the try, and returns what it says of the pod.
func (t *Try) Close() Result {
	result := t.Result()
	t.tell(result.Outcome)
	if t.unwatch != nil {
		t.unwatch()
	}
	t.r.mu.Lock()
	if t.r.current = nil; t.timer != nil {
		t.timer.Stop()
	}
	t.answered = true
	t.r.mu.Unlock()
	t.x.Close(result)
	return result
}
