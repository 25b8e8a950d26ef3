package gateway_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"
)

// markedCall is a call whose headers and bodies all name it, so that a part of another call shows.
type markedCall struct {
	id   string
	size int
}

func (c markedCall) body() string { return strings.Repeat(c.id, c.size/len(c.id)+1)[:c.size] }

func (c markedCall) mark(h http.Header) { h.Set("Mark-"+c.id, c.id) }

// check returns an error unless a message has only this call's mark, and its body or, if it was cut, a beginning of that.
func (c markedCall) check(h http.Header, body io.Reader) (whole bool, _ error) {
	var marks []string
	for name, values := range h {
		if strings.HasPrefix(name, "Mark-") {
			marks = append(marks, name+"="+strings.Join(values, ","))
		}
	}
	if !slices.Equal(marks, []string{"Mark-" + c.id + "=" + c.id}) {
		return false, fmt.Errorf("call %s has the marks %q", c.id, marks)
	}
	got, cut := io.ReadAll(body)
	if !strings.HasPrefix(c.body(), string(got)) || cut == nil && len(got) != c.size {
		return false, fmt.Errorf("call %s has %d bytes that are not its %d: %.60q", c.id, len(got), c.size, got)
	}
	return cut == nil, nil
}

// markingPod checks each request, and answers with the same mark and body. It keeps the first error in wrong.
func markingPod(t *testing.T, wrong *atomic.Pointer[error]) string {
	t.Helper()
	l, server := listen(t), &http.Server{Protocols: new(http.Protocols), ReadHeaderTimeout: time.Minute}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		size, _ := strconv.Atoi(r.URL.RawQuery)
		c := markedCall{r.URL.Path[1:], size}
		if _, err := c.check(r.Header, r.Body); err != nil {
			wrong.CompareAndSwap(nil, &err)
		}
		c.mark(w.Header())
		_, _ = io.WriteString(w, c.body())
	})
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return l.Addr().String()
}

// send makes the call, and gives a third of all up: during the request's body, or at the head of the response.
func (c markedCall) send(ctx context.Context, client *http.Client, address string) (whole bool, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	body, fate := io.Reader(strings.NewReader(c.body())), rand.N(6)
	if fate == 0 {
		body = io.MultiReader(io.LimitReader(body, int64(c.size/2)), iotest.ErrReader(context.Canceled))
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprintf("http://%s/%s?%d", address, c.id, c.size), body)
	if err != nil {
		return false, err
	}
	c.mark(request.Header)
	response, err := client.Do(request)
	if err != nil {
		return false, nil //nolint:nilerr // a call that fails has got nothing of another
	}
	defer func() { _ = response.Body.Close() }()
	if fate == 1 {
		cancel()
	}
	if response.Header.Get("Proxy-Status") != "" { // a busy gateway may refuse
		return false, nil
	}
	return c.check(response.Header, response.Body)
}

func TestConcurrentAndCanceledCallsGetNothingOfEachOther(t *testing.T) {
	t.Parallel()
	const callers, answersEach, maxCalls = 8, 20, 2000
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		var wrong atomic.Pointer[error]
		s := at.imports(t, httpExport{pods: []string{markingPod(t, &wrong)}})
		transport := &http.Transport{Protocols: new(http.Protocols), MaxIdleConnsPerHost: callers}
		transport.Protocols.SetHTTP1(v == http1)
		transport.Protocols.SetUnencryptedHTTP2(v == h2c)
		defer transport.CloseIdleConnections()

		var all sync.WaitGroup
		for caller := range callers {
			all.Go(func() {
				for n, answered := 0, 0; answered < answersEach; n++ {
					c := markedCall{id: fmt.Sprintf("%d-%d", caller, n), size: 2 + rand.N(1<<rand.N(18))}
					whole, err := c.send(t.Context(), &http.Client{Transport: transport}, s.address)
					if err != nil || n == maxCalls {
						t.Errorf("after %d calls with %d whole answers: %v", n, answered, err)
						return
					}
					if whole {
						answered++
					}
				}
			})
		}
		all.Wait()
		if err := wrong.Load(); err != nil {
			t.Errorf("at the pod: %v", *err)
		}
	})
}
