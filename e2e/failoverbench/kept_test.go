//go:build bench

package failoverbench

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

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

// TestBenchLastingLoss times the POSTs that are under way when a link is cut for good.
func TestBenchLastingLoss(t *testing.T) {
	r := newRig(t, false)
	s := r.newSystem(KeptPOST, *every, r.keptClient(http.MethodPost))
	s.load.Timeout = 20 * time.Second
	newBench(t, r, s).cut(t, true, there, back)
	cut := time.Now()
	<-time.After(s.load.Timeout + time.Second) // each of them has ended by then
	all := load.Between(s.load.Results(), cut.Add(-200*time.Millisecond), time.Now())
	if load.Failed(all) == 0 || r.posts.repeated.Load() > 0 {
		t.Errorf("%d POSTs have failed, and %d were seen twice", load.Failed(all), r.posts.repeated.Load())
	}
	slowest := slices.MaxFunc(all, func(a, b load.Result) int { return cmp.Compare(a.Latency, b.Latency) })
	fmt.Printf("lasting_loss_failed %d requests\nlasting_loss_wait_s %.1f s\n", load.Failed(all), slowest.Latency.Seconds())
}
