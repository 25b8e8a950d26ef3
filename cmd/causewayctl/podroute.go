package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// proxyHeadStart is how long pods/proxy has alone. Where a firewall keeps the API server from the pods, it never answers.
const proxyHeadStart = 400 * time.Millisecond

var errLoopbackOnly = errors.New("the pod serves this on loopback only")

// podRoute sends a request through pods/proxy, and also through a port-forward if that is refused, fails or is slow.
// The pod's first answer counts. No route of the admin API changes anything, so a request may arrive twice.
type podRoute struct {
	proxy   http.RoundTripper
	prefix  string // of the paths that lead through pods/proxy
	forward http.RoundTripper
	port    string
	// unreached takes the head start from later requests.
	unreached *atomic.Bool
}

// attempt is a request on one of the two routes. Its results may be read once done is closed.
type attempt struct {
	done     chan struct{}
	cancel   context.CancelFunc
	response *http.Response
	err      error
}

func send(through http.RoundTripper, request *http.Request) *attempt {
	ctx, cancel := context.WithCancel(request.Context())
	a := &attempt{done: make(chan struct{}), cancel: cancel}
	go func() {
		defer close(a.done)
		a.response, a.err = through.RoundTrip(request.WithContext(ctx)) //nolint:bodyclose // by discard, or by the caller
		if a.err == nil && a.response.StatusCode == http.StatusForbidden {
			_ = a.response.Body.Close()
			a.response, a.err = nil, errLoopbackOnly
		}
	}()
	return a
}

// answered is false for "too many requests", which the operator says to the second copy of a plan.
func (a *attempt) answered() bool {
	return a.err == nil && a.response.StatusCode != http.StatusTooManyRequests
}

// discard ends the attempt.
func (a *attempt) discard() {
	a.cancel()
	go func() {
		if <-a.done; a.response != nil {
			_ = a.response.Body.Close()
		}
	}()
}

// mayForward says whether a port-forward could succeed where pods/proxy has failed with err.
func mayForward(err error) bool {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	return errors.Is(err, errLoopbackOnly) || apierrors.IsForbidden(err) || ok && status.ErrStatus.Code >= http.StatusInternalServerError
}

func (r podRoute) RoundTrip(request *http.Request) (*http.Response, error) {
	direct, err := r.onLoopback(request)
	if err != nil {
		return nil, err
	}
	proxied := send(r.proxy, request)
	if !r.unreached.Load() {
		select {
		case <-proxied.done:
			if !mayForward(proxied.err) {
				return proxied.response, proxied.err
			}
		case <-time.After(proxyHeadStart):
		}
	}
	forwarded := send(r.forward, direct)
	first, second := proxied, forwarded
	select {
	case <-proxied.done:
	case <-forwarded.done:
		if first, second = forwarded, proxied; forwarded.answered() {
			r.unreached.Store(true)
		}
	}
	if !first.answered() {
		if <-second.done; second.err == nil { // it ends with the request's context at the latest
			first, second = second, first
		}
	}
	second.discard()
	switch {
	case first.err == nil:
		return first.response, nil
	case errors.Is(proxied.err, context.DeadlineExceeded) && apierrors.IsForbidden(forwarded.err):
		return nil, fmt.Errorf("%w: without a port-forward, firewalls must admit the API server to the pod's TCP port %s; %w", proxied.err, r.port, forwarded.err)
	}
	return nil, fmt.Errorf("%w; %w", proxied.err, forwarded.err)
}

// onLoopback copies a request for a port-forward.
func (r podRoute) onLoopback(request *http.Request) (direct *http.Request, err error) {
	direct = request.Clone(request.Context())
	direct.URL = &url.URL{Scheme: "http", Host: "127.0.0.1", Path: strings.TrimPrefix(request.URL.Path, r.prefix), RawQuery: request.URL.RawQuery}
	direct.Host = direct.URL.Host
	if request.GetBody != nil {
		direct.Body, err = request.GetBody()
	}
	return direct, err
}
