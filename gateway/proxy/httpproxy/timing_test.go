package httpproxy

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// slowClient ends its request after a pause.
type slowClient struct{ pause time.Duration }

func (slowClient) write(Part) error { return nil }

func (c slowClient) read() (Part, error) {
	time.Sleep(c.pause)
	return Part{End: true}, nil
}

// promptPod answers at the request's end, before the Write of that end returns.
type promptPod struct {
	scriptedPod
	ended chan struct{}
}

func (x *promptPod) Write(p Part) error {
	if p.End {
		close(x.ended)
		<-x.aborted.Done()
	}
	return nil
}

func (x *promptPod) Read() (Part, error) {
	<-x.ended
	return Part{Head: response2("200"), End: true}, nil
}

func TestAnUploadsTimeIsKnownWhenItsResponseArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pause = 4 * time.Second
		r := newRequest(slowClient{pause}, Part{Head: &Head{Method: "POST"}}, -1)
		pod := &promptPod{ended: make(chan struct{})}
		pod.aborted, pod.abort = context.WithCancel(t.Context())
		try := r.Send(r.Context(), pod, Limits{})
		defer try.Close()
		if _, err := try.Response(); err != nil || r.Uploading() != pause {
			t.Errorf("the upload took %s, want %s; error: %v", r.Uploading(), pause, err)
		}
	})
}
