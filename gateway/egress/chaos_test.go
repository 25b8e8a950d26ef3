package egress

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
)

// unreliableEcho echoes a request's path and body, unless it fails in one of several ways. It reports a POST
// that comes twice.
func unreliableEcho(t *testing.T, posts *sync.Map) string {
	return says(t, "", func(w http.ResponseWriter, r *http.Request) {
		if _, twice := posts.LoadOrStore(r.URL.Path, true); twice && r.Method == http.MethodPost {
			t.Errorf("POST %s has come twice", r.URL.Path)
		}
		fate := rand.N(20)
		switch fate {
		case 0:
			panic(http.ErrAbortHandler)
		case 1:
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		case 2:
			w.Header().Set("Connection", "close")
		}
		body, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		io.WriteString(w, r.URL.Path)
		if http.NewResponseController(w).Flush(); fate == 3 {
			panic(http.ErrAbortHandler)
		}
		w.Write(body)
	})
}

// Clients share connections to pods. Whatever breaks, each gets its own whole response or an error.
func TestNoClientGetsAnothersBytesWhileRequestsBreak(t *testing.T) {
	const clients, each = 8, 150
	for _, where := range []string{"here", "there", "dedicated"} {
		t.Run(where, func(t *testing.T) {
			var posts sync.Map
			var local []string
			if where == "here" {
				local = []string{unreliableEcho(t, &posts), unreliableEcho(t, &posts)}
			}
			r := newRig(t, httpRoute, local, &far{name: "a", dedicated: where == "dedicated", endpoint: unreliableEcho(t, &posts)})
			var whole atomic.Int32
			var all sync.WaitGroup
			browsers := []*http.Client{browser(t, true), browser(t, false), browser(t, false), browser(t, false)}
			for client := range clients {
				all.Go(func() {
					for n := range each {
						if echoes(t, browsers[client%len(browsers)], r.address, fmt.Sprintf("/%d/%d", client, n)) {
							whole.Add(1)
						}
					}
				})
			}
			all.Wait()
			if whole.Load() < clients*each/2 {
				t.Errorf("only %d responses were whole", whole.Load())
			}
			eventually(t, "end of all that is counted", func() bool {
				for _, c := range browsers {
					c.CloseIdleConnections()
				}
				return r.count(t, "causeway_gateway_target_in_flight") == 0 && httpproxy.Memory.Held() == 0 && r.egress.deps.Recorder.Ports().Held(checkout) == 0
			})
		})
	}
}

// echoes makes one request of a random kind, and says whether it has got a whole response.
func echoes(t *testing.T, c *http.Client, address, path string) bool {
	timeout := time.Minute
	if rand.N(10) == 0 {
		timeout = rand.N(3 * time.Millisecond)
	}
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	body := strings.Repeat(path, []int{0, 10, 3000, 30_000}[rand.N(4)])
	req, _ := http.NewRequestWithContext(ctx, []string{http.MethodPut, http.MethodPost}[rand.N(2)], "http://"+address+path, io.NopCloser(strings.NewReader(body)))
	if rand.N(2) == 0 {
		req.ContentLength = int64(len(body))
	}
	res, err := c.Do(req)
	var got []byte
	if err == nil {
		got, err = io.ReadAll(res.Body)
		res.Body.Close()
	}
	switch {
	case timeout == time.Minute && ctx.Err() != nil:
		t.Errorf("%s hangs", path)
	case err != nil || res.StatusCode != http.StatusOK:
	case string(got) != path+body:
		t.Errorf("%s: %d bytes that begin with %.40q, want %d", path, len(got), got, len(path+body))
	default:
		return true
	}
	return false
}
