// Package tcpresult finds out what the client of a plain TCP connection gets. The gateway cannot read the protocol, so
// the pod's first byte counts as the answer, and before it only who ends the connection tells anything.
//
// An answer is late if the client has waited and ended its output before it. That client has either given up, or has
// half-closed and reads on. Only the first resets the connection when the answer arrives, which only the watch at the client
// can see. The watch at the pod counts a late answer as served until it gets socket.Undelivered.
//
// It leaves to its callers what an outcome counts for. Any goroutine may use a Watch.
package tcpresult

import (
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// Watch follows one connection until its answer.
type Watch struct {
	atPod    bool
	began    time.Time
	tell     func(degraded.Outcome)
	progress func(degraded.Progress)
	// client and undelivered are nil at the pod.
	client      *socket.Conn
	undelivered func()

	mu sync.Mutex
	// idle is true until either side has sent a byte. ownHeader is true until the gateway has written a header of its own.
	idle, ownHeader bool
	clientEnded     bool
	late            bool // a late answer has begun
	told            degraded.Outcome
}

// AtClient watches a client's connection, which a pod has just accepted. The caller calls End. tell gets each outcome,
// one at a time; a client that seemed to have left may be served after all.
// progress is told who speaks first, unless the client has done so already. undelivered is called if the client has
// reset a late answer. Both that and the outcome of a late answer may come after End.
func AtClient(c *socket.Conn, tell func(degraded.Outcome), progress func(degraded.Progress), undelivered func()) *Watch {
	w := &Watch{tell: tell, progress: progress, client: c, undelivered: undelivered, idle: !c.PeerSpokeLast()}
	w.start(c)
	return w
}

// AtPod is AtClient for a new connection to a pod. It needs no End. header says that the first write
// is not the client's.
func AtPod(c *socket.Conn, header bool, tell func(degraded.Outcome), progress func(degraded.Progress)) {
	(&Watch{atPod: true, tell: tell, progress: progress, idle: true, ownHeader: header}).start(c)
}

func (w *Watch) start(c *socket.Conn) {
	if w.began = time.Now(); w.idle {
		w.progress(degraded.Idle)
	}
	c.Watch(w)
}

// Happened implements socket.Watcher. It returns true while a later event can still change the outcome.
func (w *Watch) Happened(e socket.Event) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case !w.late:
		w.handle(e)
	case e == socket.Undelivered: // after a late answer, no other event matters
		w.tell(degraded.Abandoned)
		return false
	}
	awaitsDelivery := w.late && w.atPod
	return w.told != degraded.Served || awaitsDelivery
}

// handle interprets an event, whose meaning depends on whether the socket leads to the client or to the pod.
func (w *Watch) handle(e socket.Event) {
	request, answer, clientEnd, podEnd := socket.GotData, socket.SentData, socket.GotEnd, socket.SentEnd
	if w.atPod {
		request, answer, clientEnd, podEnd = socket.SentData, socket.GotData, socket.SentEnd, socket.GotEnd
	}
	switch {
	case e == request:
		w.onRequest()
	case e == answer:
		w.onAnswer()
	case e == clientEnd:
		w.onClientEnd()
	case e == podEnd && !w.clientEnded:
		w.note(degraded.Dropped)
	case e == socket.GotError && w.atPod:
		w.end(degraded.Failed)
	case e == socket.Closed && w.atPod:
		w.end(degraded.Abandoned)
	}
}

func (w *Watch) onRequest() {
	switch {
	case w.ownHeader:
		w.ownHeader = false
	case w.idle:
		w.idle = false
		w.progress(degraded.Sent)
	}
}

func (w *Watch) onAnswer() {
	w.late = w.clientEnded && w.told == degraded.Abandoned
	if w.late && !w.atPod {
		w.client.CheckDelivery(w.checked)
		return
	}
	podSpokeFirst := w.idle && !w.clientEnded
	if podSpokeFirst {
		w.progress(degraded.Greeted)
	}
	w.note(degraded.Served)
}

// onClientEnd counts the call as abandoned only after a wait. A client that half-closes at once has merely finished its request.
func (w *Watch) onClientEnd() {
	w.clientEnded = true
	if time.Since(w.began) >= degraded.Impatient {
		w.note(degraded.Abandoned)
	}
}

// checked takes the client's reaction to a late answer.
func (w *Watch) checked(reset bool) {
	if reset {
		w.undelivered()
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.note(degraded.Served)
}

// End takes the end of the connection. how is Failed if the pod has reset it, Declined if the network or a gateway has, and
// else Abandoned.
func (w *Watch) End(how degraded.Outcome) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.end(how)
}

func (w *Watch) end(how degraded.Outcome) {
	// A client that has ended after a wait is noted already.
	if w.clientEnded && how != degraded.Declined || how == degraded.Abandoned && time.Since(w.began) < degraded.Impatient {
		how = degraded.Canceled
	}
	w.note(how)
}

// note keeps the first outcome, unless an answer follows it.
func (w *Watch) note(o degraded.Outcome) {
	if w.told == 0 || o == degraded.Served && w.told != o {
		w.told = o
		w.tell(o)
	}
}
