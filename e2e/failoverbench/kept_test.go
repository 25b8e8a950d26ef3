//go:build bench

package failoverbench

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/causeway-mesh/causeway/e2e/load"
)

// posts numbers POSTs, and counts those that pods see twice.
type posts struct {
	sent, repeated atomic.Int64
	seen           sync.Map
}

func (p *posts) count(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			if _, again := p.seen.LoadOrStore(r.Header.Get("Request-Id"), true); again {
				p.repeated.Add(1)
			}
		}
		next.ServeHTTP(w, r)
	})
}

// keptClient calls the HTTP port on a pool of connections.
func (r *rig) keptClient(method string) load.Do {
	c := &client{site: r.site(consumer), port: httpPort, count: replicas, one: true}
	pool := &http.Transport{MaxIdleConnsPerHost: 100, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return c.dial(ctx) }}
	return func(ctx context.Context) (string, error) {
		var body io.Reader
		if method == http.MethodPost {
			body = strings.NewReader("order")
		}
		req, err := http.NewRequestWithContext(ctx, method, "http://checkout.shop.svc/", body)
		if err != nil {
			return "", err
		}
		req.Header.Set("Request-Id", strconv.FormatInt(r.posts.sent.Add(1), 10))
		return onKeptConnection(pool, req)
	}
}

// onKeptConnection makes a request and says who has answered.
func onKeptConnection(pool *http.Transport, req *http.Request) (string, error) {
	resp, err := pool.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	served, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("answer %s", resp.Status)
	}
	return strings.TrimSpace(string(served)), err
}
