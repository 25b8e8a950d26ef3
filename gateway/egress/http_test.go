package egress

import (
	"context"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

var httpRoute = table.Route{AppProtocol: "http"}

// browser is a client that keeps one connection; h2 is prior knowledge.
func browser(t *testing.T, h2 bool) *http.Client {
	t.Helper()
	var p http.Protocols
	p.SetHTTP1(!h2)
	p.SetUnencryptedHTTP2(h2)
	transport := &http.Transport{Protocols: &p, MaxConnsPerHost: 1}
	t.Cleanup(transport.CloseIdleConnections)
	context.AfterFunc(t.Context(), transport.CloseIdleConnections) // or the drain of a rig that was made later waits for it
	return &http.Client{Transport: transport}
}

func ask(t *testing.T, c *http.Client, method, url, body string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	res, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	answer, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(answer)
}

// bothVersions runs a test with HTTP/1 and with HTTP/2.
func bothVersions(t *testing.T, f func(*testing.T, *http.Client)) {
	t.Helper()
	for name, h2 := range map[string]bool{"HTTP/1": false, "HTTP/2": true} {
		t.Run(name, func(t *testing.T) { f(t, browser(t, h2)) })
	}
}

func TestRequestsOfOneConnectionAreRoutedOneByOne(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		a, b := &far{name: "a", endpoint: says(t, "a", nil)}, &far{name: "b", endpoint: says(t, "b", nil)}
		r := newRig(t, httpRoute, nil, a, b)
		url := "http://" + r.address + "/x"
		for range 3 {
			if _, got := ask(t, c, http.MethodPost, url, "hello"); got != "a" {
				t.Fatalf("%q answers, want a", got)
			}
		}
		if n, want := a.opened(), map[bool]int{true: 1, false: 3}[a.dedicated]; n != want {
			t.Errorf("three requests of a connection took %d streams to a, want %d", n, want)
		}
		r.swap()
		if _, got := ask(t, c, http.MethodPost, url, "hello"); got != "b" {
			t.Errorf("%q answers after the route has changed, want b", got)
		}
		if n := r.count(t, "causeway_gateway_http_clients_total"); n != 1 {
			t.Errorf("%g clients, want one", n)
		}
	})
}

func TestIdempotentRequestsAreSentElsewhereAfterAFailure(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		var seen atomic.Int32
		a := &far{name: "a", endpoint: says(t, "a", func(w http.ResponseWriter, r *http.Request) {
			seen.Add(1)
			if r.URL.Path == "/breaks" {
				panic(http.ErrAbortHandler)
			}
			w.WriteHeader(http.StatusServiceUnavailable)
		})}
		b := &far{name: "b", endpoint: says(t, "b", func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			_, _ = w.Write(append(body, ' '))
		})}
		r := newRig(t, httpRoute, nil, a, b)
		for _, path := range []string{"/breaks", "/fails"} {
			if status, got := ask(t, c, http.MethodGet, "http://"+r.address+path, "hello"); status != 200 || got != "hello b" {
				t.Errorf("GET %s: %d %q, want b's answer", path, status, got)
			}
		}
		before := seen.Load()
		if status, got := ask(t, c, http.MethodPost, "http://"+r.address+"/fails", "hello"); status != 503 || got != "a" {
			t.Errorf("POST: %d %q, want a's failure: it may have had an effect", status, got)
		}
		if status, _ := ask(t, c, http.MethodPost, "http://"+r.address+"/breaks", "hello"); status != 502 {
			t.Errorf("POST that broke: %d", status)
		}
		if n := seen.Load() - before; n != 2 {
			t.Errorf("two POSTs were sent %d times", n)
		}
	})
}

// The gateways of a cluster lead to the same endpoints: a request that has failed there goes
// to another cluster next, however many gateways there are.
func TestAFailedRequestLeavesItsClusterBeforeItsGateways(t *testing.T) {
	a := &far{name: "a", endpoint: says(t, "a", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })}
	r := newRig(t, httpRoute, nil, a, &far{name: "b", endpoint: says(t, "b", nil)})
	tbl := *r.table.Load()
	tbl.Peers = maps.Clone(tbl.Peers)
	peer := tbl.Peers["a"]
	for range 3 {
		peer.Gateways = append(slices.Clone(peer.Gateways), peer.Gateways[0])
	}
	tbl.Peers["a"] = peer
	r.table.Store(&tbl)
	if status, got := ask(t, browser(t, false), http.MethodGet, "http://"+r.address, ""); status != 200 || got != "b" {
		t.Errorf("%d %q, want b's answer", status, got)
	}
}

func TestAFailureEverywhereIsTheLastAnswer(t *testing.T) {
	fails := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", fails)}, &far{name: "b", endpoint: says(t, "b", fails)})
	if status, got := ask(t, browser(t, false), http.MethodGet, "http://"+r.address, ""); status != 503 || got == "" {
		t.Errorf("%d %q, want an endpoint's own words", status, got)
	}
}

// Whoever comes when nothing may be tried again gets what there is, and not the gateway's
// patience.
func TestAFailureIsAnsweredAtOnceWhenTheRetryBudgetIsUsedUp(t *testing.T) {
	a := &far{name: "a", endpoint: says(t, "a", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/breaks" {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	})}
	r := newRig(t, table.Route{AppProtocol: "http", Rule: noRetries}, nil, a)
	c := browser(t, false)
	c.Timeout = 20 * time.Second // the gateway has a minute
	if status, got := ask(t, c, http.MethodGet, "http://"+r.address, ""); status != 503 || got != "a" {
		t.Errorf("%d %q, want the endpoint's own answer", status, got)
	}
	if status, _ := ask(t, c, http.MethodGet, "http://"+r.address+"/breaks", ""); status != 502 {
		t.Errorf("after a broken connection: %d, want 502", status)
	}
}

func TestAnAnswersHeaderDoesNotWaitForItsBody(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		seen := make(chan struct{})
		a := &far{name: "a", endpoint: says(t, "a", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Length", "1")
			_ = http.NewResponseController(w).Flush()
			select {
			case <-seen:
			case <-r.Context().Done():
			}
		})}
		r := newRig(t, httpRoute, nil, a)
		c.Timeout = 20 * time.Second
		res, err := c.Get("http://" + r.address)
		close(seen)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = res.Body.Close() }()
		if got, err := io.ReadAll(res.Body); err != nil || string(got) != "a" {
			t.Errorf("%q, %v", got, err)
		}
	})
}

// Only the endpoint says whether it wants a body.
func TestAClientThatAsksFirstIsToldByTheEndpoint(t *testing.T) {
	a := &far{name: "a", endpoint: says(t, "a", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/much" {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
	})}
	r := newRig(t, httpRoute, nil, a)
	for _, method := range []string{http.MethodPost, http.MethodPut} {
		for path, want := range map[string]string{"/much": "HTTP/1.1 413", "/little": "HTTP/1.1 100"} {
			c, err := net.Dial("tcp", r.address)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = io.WriteString(c, method+" "+path+" HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n")
			_ = c.SetReadDeadline(time.Now().Add(20 * time.Second))
			got := make([]byte, len(want))
			if _, err := io.ReadFull(c, got); err != nil || string(got) != want {
				t.Errorf("%s %s: %q, %v, want %q", method, path, got, err, want)
			}
			_ = c.Close()
		}
	}
}

func TestNobodyAcceptsARequest(t *testing.T) {
	a := &far{name: "a"}
	a.set(tunnel.NoEndpoint)
	r := newRig(t, httpRoute, nil, a)
	if status, _ := ask(t, browser(t, false), http.MethodPost, "http://"+r.address, "x"); status != 503 {
		t.Errorf("status %d, want 503: nobody has seen it", status)
	}
}

// A residency holds for connections that are older than it.
func TestAForbiddenClusterGetsNoFurtherRequest(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", nil)}, &far{name: "b", endpoint: says(t, "b", nil)})
		if _, got := ask(t, c, http.MethodPost, "http://"+r.address, "x"); got != "a" {
			t.Fatalf("%q answers, want a", got)
		}
		r.barred.Store(federation.ClusterName("a"))
		if _, got := ask(t, c, http.MethodPost, "http://"+r.address, "x"); got != "b" {
			t.Errorf("%q answers, want b", got)
		}
	})
}
