package httpproxy

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
)

// detector is a Judge that puts one call into a real outlier detection.
type detector struct {
	mu     sync.Mutex
	epoch  time.Time
	target *degraded.Target
	call   degraded.Call
}

func newDetector() *detector {
	d := &detector{epoch: time.Now().Add(-time.Hour), target: degraded.NewGroup(degraded.DefaultConfig()).Add("a")}
	d.call = d.target.Begin(time.Hour, degraded.Kind{})
	return d
}

func (d *detector) Tell(o degraded.Outcome) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.call.End(time.Since(d.epoch), o)
}

func (d *detector) Excuse(excused time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.call.Excuse(excused)
}

// counted returns how the call counts now. It is zero while the call is open and not overdue.
func (d *detector) counted() degraded.Ended {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append(d.target.AppendLatest(nil, 1, 0, time.Since(d.epoch)), degraded.Ended{})[0]
}

// pacedBody is a body of count parts, with a pause before each part but the first.
type pacedBody struct {
	size, count int
	pause       time.Duration
	// stalls says that the body stops after its parts, and never ends.
	stalls bool
	sent   int
}

func (b *pacedBody) next(ctx context.Context) (Part, error) {
	pause := b.pause * time.Duration(min(b.sent, 1))
	if b.sent == b.count {
		pause = time.Hour
	}
	select {
	case <-ctx.Done():
		return Part{}, h2.ErrClosed
	case <-time.After(pause):
	}
	b.sent++
	return Part{Data: make([]byte, b.size), End: b.sent == b.count && !b.stalls}, nil
}

// transferPod takes the request, unless it is deaf, and then answers with a Content-Length.
type transferPod struct {
	scriptedPod
	body     pacedBody
	deaf     bool
	uploaded chan struct{}
	answered bool
}

func (x *transferPod) Write(p Part) error {
	if x.deaf {
		<-x.aborted.Done()
		return h2.ErrClosed
	}
	if p.End {
		close(x.uploaded)
	}
	return nil
}

func (x *transferPod) Read() (Part, error) {
	if x.answered {
		return x.body.next(x.aborted)
	}
	select {
	case <-x.aborted.Done():
		return Part{}, h2.ErrClosed
	case <-x.uploaded:
	}
	x.answered = true
	return Part{Head: response2("200", "content-length", "1000000000")}, nil
}

// transferClient sends a body, and takes some time for each part of the response's body.
type transferClient struct {
	ctx     context.Context
	body    pacedBody
	perPart time.Duration
}

func (c *transferClient) read() (Part, error) { return c.body.next(c.ctx) }

func (c *transferClient) write(p Part) error {
	if len(p.Data) > 0 {
		time.Sleep(c.perPart)
	}
	return nil
}

func TestALongTransferIsNoFailureUnlessThePodStalls(t *testing.T) {
	const large, often, leaves = 32 << 10, 200 * time.Millisecond, 15 * time.Second
	short := pacedBody{size: 1, count: 1}
	for name, c := range map[string]struct {
		upload, download pacedBody
		perPart, givesUp time.Duration
		deaf             bool
		// midway is how the call counts after 12 s, and atEnd how it counts in the end. Zero is not at all.
		midway, atEnd degraded.Outcome
	}{
		"a large download":           {download: pacedBody{size: large, count: 100, pause: often}, midway: degraded.Served, atEnd: degraded.Served},
		"a small body that trickles": {download: pacedBody{size: 1, count: 100, pause: often}, midway: degraded.Served, atEnd: degraded.Served},
		"a client that reads slowly": {download: pacedBody{size: large, count: 2}, perPart: leaves, midway: degraded.Served, atEnd: degraded.Served},
		"a client that cancels":      {download: pacedBody{size: large, count: 100, pause: often}, givesUp: leaves, midway: degraded.Served, atEnd: degraded.Served},
		"a long upload":              {upload: pacedBody{size: large, count: 100, pause: often}, download: short, atEnd: degraded.Served},
		"a small body that stalls":   {download: pacedBody{size: 1, count: 2, stalls: true}, givesUp: leaves, midway: degraded.Abandoned, atEnd: degraded.Abandoned},
		"a large body that stalls":   {download: pacedBody{size: large, count: 2, stalls: true}, givesUp: leaves, midway: degraded.Served, atEnd: degraded.Abandoned},
		"a pod that takes no upload": {upload: pacedBody{size: large, count: 100}, deaf: true, givesUp: leaves, midway: degraded.Abandoned, atEnd: degraded.Abandoned},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := &transferClient{ctx: t.Context(), body: c.upload, perPart: c.perPart}
				r := newRequest(client, Part{Head: &Head{Method: "POST"}, End: c.upload.count == 0}, -1)
				pod, judge := &transferPod{body: c.download, deaf: c.deaf, uploaded: make(chan struct{})}, newDetector()
				pod.aborted, pod.abort = context.WithCancel(t.Context())
				if c.givesUp > 0 {
					time.AfterFunc(c.givesUp, func() { r.cancel(errClientGone) })
				}
				midway := make(chan degraded.Ended, 1)
				time.AfterFunc(12*time.Second, func() { midway <- judge.counted() })

				try := r.Send(r.Context(), pod, Limits{Cluster: judge})
				if p, err := try.Response(); err == nil {
					try.Relay(p)
				}
				try.Close()

				if got := (<-midway).Outcome; got != c.midway {
					t.Errorf("after 12 s it counts as %d, want %d", got, c.midway)
				}
				if got := judge.counted(); got.Outcome != c.atEnd || got.Outcome == degraded.Served && got.Took > often {
					t.Errorf("in the end it counts as %+v, want %d within %s", got, c.atEnd, often)
				}
			})
		})
	}
}
