package httpproxy

import (
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// Failing returns an exchange for drills that answers with status 500 or, in gRPC, with UNAVAILABLE.
// The pod behind x does not see the request.
func Failing(x Exchange, request *Head, detail string) Exchange {
	e := &Error{Status: http.StatusInternalServerError, Type: "proxy_internal_response", Detail: detail}
	return failingExchange{x, e.response(request)}
}

type failingExchange struct {
	Exchange
	response Part
}

func (failingExchange) Write(Part) error      { return nil }
func (x failingExchange) Read() (Part, error) { return x.response, nil }

// abortable is an exchange that has waits of its own to end.
type abortable struct {
	Exchange
	once    sync.Once
	aborted chan struct{} // closed by Abort
}

func (x *abortable) Abort() {
	x.once.Do(func() { close(x.aborted) })
	x.Exchange.Abort()
}

// Hanging returns an exchange for drills that takes a request and does not answer. The pod behind x does
// not see the request, so it may be sent again once over is closed.
func Hanging(x Exchange, over <-chan struct{}) Exchange {
	return &hangingExchange{abortable: abortable{Exchange: x, aborted: make(chan struct{})}, over: over}
}

type hangingExchange struct {
	abortable
	over       <-chan struct{}
	halfClosed atomic.Bool
}

func (*hangingExchange) Write(Part) error { return nil }
func (x *hangingExchange) CloseWrite()    { x.halfClosed.Store(true) }

func (x *hangingExchange) Read() (Part, error) {
	select {
	case <-x.aborted:
	case <-x.over:
		if !x.halfClosed.Load() { // such a client has probably given up, and would not expect its request to take effect
			return Part{}, ErrUnprocessed
		}
	}
	return Part{}, errClosed
}

// Delayed returns an exchange for drills whose response begins later than the pod's.
func Delayed(x Exchange, by time.Duration) Exchange {
	return &delayedExchange{abortable: abortable{Exchange: x, aborted: make(chan struct{})}, by: by}
}

type delayedExchange struct {
	abortable
	by time.Duration // the reader's; 0 once it has passed
}

func (x *delayedExchange) Read() (Part, error) {
	p, err := x.Exchange.Read()
	if err != nil || x.by == 0 {
		return p, err
	}
	due := time.After(x.by)
	x.by = 0
	select {
	case <-x.aborted:
		return Part{}, errClosed
	case <-due:
		return p, nil
	}
}
