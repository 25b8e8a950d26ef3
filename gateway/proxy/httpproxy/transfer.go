package httpproxy

import "time"

// Outlier detection counts a call without an answer as slow, and later as failed. A long upload or download is neither
// while its bytes move, so this file keeps the time of a transfer from counting against the pod.

const (
	// A body of a known length flows once flowBytes of it have arrived, or a part arrives flowAfter after the head. Until
	// then, the pod may have sent only the beginning of a short answer before it hung.
	flowBytes, flowAfter = 16 << 10, 100 * time.Millisecond
	// stallAfter is how long a flowing body must have paused for its client's departure to count against the pod.
	stallAfter = time.Second
	// excuseEvery limits how often an upload takes the judges' locks.
	excuseEvery = 50 * time.Millisecond
)

// download is the progress of a response's body that has a known length.
type download struct {
	began    time.Time
	received int
	flowing  bool
	// waited is how long the latest read of a flowing body has taken.
	waited time.Duration
}

func (d *download) begin() { d.began = time.Now() }

// stalled says whether the client was waiting for the pod, and not in the middle of a transfer.
func (d *download) stalled() bool { return !d.flowing || d.waited >= stallAfter }

// tellProgress tells of a sized response as soon as its body flows.
func (t *Try) tellProgress(p Part) {
	d := &t.download
	if d.flowing || len(p.Data) == 0 {
		return
	}
	d.received += len(p.Data)
	if d.flowing = d.received >= flowBytes || time.Since(d.began) >= flowAfter; d.flowing {
		t.tellAnswer()
	}
}

// readBody waits for the next part of the response.
func (t *Try) readBody() (Part, error) {
	if !t.download.flowing {
		return t.observe(t.x.Read())
	}
	began := time.Now()
	p, err := t.x.Read()
	t.download.waited = time.Since(began)
	return t.observe(p, err)
}

// excuseUpload is called before each part of a streamed request is sent. The wait for an answer then counts from the
// latest part, so a pod that stops reading is still found out.
func (t *Try) excuseUpload() {
	elapsed := time.Since(t.began)
	if elapsed-t.excused < excuseEvery {
		return
	}
	if t.excused = elapsed; t.limits.Pod != nil {
		t.limits.Pod.pick.Excuse(elapsed)
	}
	if t.limits.Cluster != nil {
		t.limits.Cluster.Excuse(elapsed)
	}
}
