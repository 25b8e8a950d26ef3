package egress

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// broken is a rig whose first target does what goes wrong, and whose second one answers "b".
func broken(t *testing.T, route table.Route, wrong http.HandlerFunc) *rig {
	t.Helper()
	return newRig(t, route, nil, &far{name: "a", endpoint: says(t, "", wrong)}, &far{name: "b", endpoint: says(t, "b", nil)})
}

func hang(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

// heldBy says whether the first target is held back once far more clients than a comparison needs have made the same
// request. They come in waves, because only calls that begin after a suspicion can confirm it.
func (r *rig) heldBy(t *testing.T, client func()) bool {
	t.Helper()
	const judged, clients, waves = "causeway_gateway_http_requests_total", 10, 12
	for range waves {
		before := r.count(t, judged)
		var all sync.WaitGroup
		for range clients {
			all.Go(client)
		}
		all.Wait()
		eventually(t, "end of the requests", func() bool {
			return r.count(t, judged) == before+clients && r.count(t, "causeway_gateway_target_in_flight", "requests") == 0
		})
		if r.count(t, "causeway_gateway_target_held_total", "a") > 0 {
			return true
		}
	}
	return false
}

// post sends a request for a new path with a header, given as names and values in turn, and reads all of its answer;
// that is empty if there is none.
func (r *rig) post(ctx context.Context, c *http.Client, header ...string) *http.Response {
	req, _ := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprintf("http://%s/%d", r.address, rand.Int()), strings.NewReader("x")) // which is well formed
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	res, err := c.Do(req)
	if err != nil {
		return &http.Response{}
	}
	_, _ = io.Copy(io.Discard, res.Body)
	_ = res.Body.Close()
	return res
}

// call is one of gRPC by a client that does not mind its own deadline, and returns the status.
func (r *rig) call(ctx context.Context, c *http.Client, timeout string) string {
	res := r.post(ctx, c, "Content-Type", "application/grpc", "Grpc-Timeout", timeout)
	return cmp.Or(res.Header.Get("Grpc-Status"), res.Trailer.Get("Grpc-Status"))
}

// raw says something to the gateway and returns all that it answers.
func (r *rig) raw(t *testing.T, said string) string {
	c := dial(t, r.address)
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	_, _ = io.WriteString(c, said)
	got, err := io.ReadAll(c)
	if os.IsTimeout(err) {
		t.Error("the connection is not closed")
	}
	return string(got)
}

func TestAnEndpointThatHangsIsLeftAfterTheResponseTimeout(t *testing.T) {
	t.Parallel()
	bothVersions(t, func(t *testing.T, c *http.Client) {
		c.Timeout = 30 * time.Second
		r := broken(t, table.Route{AppProtocol: "http", Rule: impatient}, hang)
		if _, got := ask(t, c, http.MethodGet, "http://"+r.address, ""); got != "b" {
			t.Errorf("GET: %q, want b's answer", got)
		}
		if got := r.post(t.Context(), c).StatusCode; got != http.StatusGatewayTimeout {
			t.Errorf("POST: %d, want 504", got)
		}
		if !r.heldBy(t, func() { r.post(t.Context(), c) }) {
			t.Error("it is not held back")
		}
	})
}

func TestAFailureOfUnknownLengthIsRetriedUnlessItIsLong(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 32<<10)
	bothVersions(t, func(t *testing.T, c *http.Client) {
		c.Timeout = 30 * time.Second
		r := broken(t, httpRoute, func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusServiceUnavailable)
			_ = http.NewResponseController(w).Flush()
			switch r.URL.Path {
			case "/long":
				_, _ = io.WriteString(w, long)
			case "/endless":
				hang(w, r)
			}
		})
		for path, want := range map[string]string{"/short": "b", "/endless": "b", "/long": long} {
			if status, got := ask(t, c, http.MethodGet, "http://"+r.address+path, ""); got != want {
				t.Errorf("%s: %d with %d bytes, want %d", path, status, len(got), len(want))
			}
		}
	})
}

func TestAWriteIsRetriedOnlyInTheClusterThatHasSeenIt(t *testing.T) {
	for name, fail := range map[string]func(http.ResponseWriter){
		"a 504":               func(w http.ResponseWriter) { w.WriteHeader(http.StatusGatewayTimeout) },
		"a broken connection": func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			bothVersions(t, func(t *testing.T, c *http.Client) {
				for _, method := range []string{http.MethodPut, http.MethodDelete, http.MethodPost} {
					var tries atomic.Int32
					r := broken(t, httpRoute, func(w http.ResponseWriter, _ *http.Request) { tries.Add(1); fail(w) })
					var status int
					if method == http.MethodPost {
						status = r.post(t.Context(), c, "Idempotency-Key", "1").StatusCode
					} else {
						status, _ = ask(t, c, method, "http://"+r.address, "x")
					}
					if status < http.StatusBadGateway || tries.Load() < 2 {
						t.Errorf("%s: status %d after %d tries in the first cluster, want its failure after a retry", method, status, tries.Load())
					}
				}
			})
		})
	}
}

func TestMalformedUploadsHoldNoTargetBack(t *testing.T) {
	t.Parallel()
	for name, said := range map[string][2]string{
		"a chunk without a length": {"POST /%s HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n", "zz\r\n"},
		"less than was promised": {preface + "\x00\x00\x00\x04\x00\x00\x00\x00\x00" + // SETTINGS
			"\x00\x00\x0e\x01\x04\x00\x00\x00\x01\x83\x86\x04\x06/%s\x5c\x0210", // HEADERS: POST http with content-length 10
			"\x00\x00\x01\x00\x01\x00\x00\x00\x01x"}, // DATA, the last
	} {
		t.Run(name, func(t *testing.T) {
			arrived := make(chan struct{}, 100)
			var paths sync.Mutex // one client at a time, so that each knows its own arrival
			r := broken(t, httpRoute, func(w http.ResponseWriter, r *http.Request) { arrived <- struct{}{}; hang(w, r) })
			if r.heldBy(t, func() {
				paths.Lock()
				defer paths.Unlock()
				c := dial(t, r.address)
				_, _ = fmt.Fprintf(c, said[0], fmt.Sprintf("%05d", rand.N(100000)))
				<-arrived
				_, _ = io.WriteString(c, said[1])
			}) {
				t.Error("one client has sent all others elsewhere")
			}
		})
	}
}

func TestTheGatewayEndsACallAtItsDeadline(t *testing.T) {
	t.Parallel()
	r, c := broken(t, grpcRoute, hang), browser(t, true)
	if got := r.call(withTimeout(t, time.Minute), c, "1S"); got != "4" {
		t.Errorf("status %q, want DeadlineExceeded", got)
	}
	if !r.heldBy(t, func() { r.call(withTimeout(t, time.Minute), c, "1S") }) {
		t.Error("its target is not held back")
	}
}

func TestCallsThatBreakBeforeTheirFirstMessageHoldTheirTargetBack(t *testing.T) {
	for message, want := range map[string]bool{"": true, "\x00\x00\x00\x00\x00": false} {
		r, c := broken(t, grpcRoute, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			w.Header().Set("Content-Type", "application/grpc")
			_, _ = io.WriteString(w, message)
			_ = http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		}), browser(t, true)
		if got := r.heldBy(t, func() { r.call(t.Context(), c, "1H") }); got != want {
			t.Errorf("after %d bytes: held back is %t", len(message), got)
		}
	}
}

func TestARequestAndItsConnectionAreOneAttemptInTheRetryBudget(t *testing.T) {
	r := broken(t, httpRoute, nil)
	began := time.Now()
	for range 10 {
		r.post(t.Context(), browser(t, false))
	}
	if got := r.count(t, "causeway_gateway_retry_budget_left", "a"); got > 102 || got < 102 && time.Since(began) < 5*time.Second {
		t.Errorf("%g retries are left, want 10 for each of 10 s and a fifth of 10 requests", got)
	}
}

func TestHeadersThatAreTooLongOrTooSlowReachNobody(t *testing.T) {
	const begun = "GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\nCookie: "
	r := broken(t, table.Route{AppProtocol: "http", Rule: impatient}, func(http.ResponseWriter, *http.Request) { t.Error("the endpoint has got it") })
	for said, want := range map[string]string{begun + strings.Repeat("x", 2*r.egress.cfg.MaxHeader) + "\r\n\r\n": "HTTP/1.1 431 ", begun: "HTTP/1.1 408 "} {
		if got := r.raw(t, said); !strings.HasPrefix(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestAClientThatWasWaitedForGoesByTheTableOfThen(t *testing.T) {
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: mirror(t, "a")}, &far{name: "b", endpoint: mirror(t, "b")})
	c := dial(t, r.address)
	eventually(t, "client", func() bool { return r.count(t, "causeway_gateway_active_connections") == 1 })
	r.swap()
	_, _ = io.WriteString(c, "\x16no HTTP")
	if got, err := bufio.NewReader(c).ReadByte(); got != 'b' {
		t.Errorf("%q greets, want b: %v", got, err)
	}
}
