package mesh_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/adminpage"
	"github.com/causeway-mesh/causeway/e2e/internal/browser"
	"github.com/causeway-mesh/causeway/e2e/internal/guide"
	"github.com/causeway-mesh/causeway/e2e/mesh"
)

// followsRoutes follows the guide's page on routes, and sends requests from us-west after each section.
func (s *scene) followsRoutes(t *testing.T) {
	r := newReader(t, s)
	follow := func(page, section string) {
		t.Helper()
		blocks := slices.DeleteFunc(r.blocks(t, filepath.Join(guide.Dir, page)), func(b guide.Block) bool { return b.Section != section || b.Language != guide.Shell })
		if len(blocks) == 0 {
			t.Fatalf("%s has no commands under %q", page, section)
		}
		for _, b := range blocks {
			r.run(t, b)
		}
	}
	const page = "requests.md"
	follow("try.md", "Look around")
	follow(page, "")

	follow(page, "Read locally, write to the active cluster")
	reader, writer := r.routedCaller(t, "orders"), r.routedCaller(t, "orders")
	writer.await(t, http.MethodPost, nil, "us-east")
	reader.await(t, http.MethodGet, nil, "us-west")
	reads, writes := reader.repeat(t, http.MethodGet), writer.repeat(t, http.MethodPost)
	follow(page, "Promote")
	r.routedCaller(t, "orders").await(t, http.MethodPost, nil, "us-west")
	if got := reads(); got != "us-west" {
		t.Errorf("through the promotion, reads got: %s", got)
	}
	if got := writes(); !regexp.MustCompile(`^us-east(, 502)?(, 503)?, us-west$`).MatchString(got) {
		t.Errorf("through the promotion, writes got: %s", got)
	}

	follow(page, "Send a tenant to its home")
	accounts := r.routedCaller(t, "accounts")
	accounts.await(t, http.MethodGet, http.Header{"X-Tenant": {"acme"}}, "us-west")
	accounts.await(t, http.MethodGet, http.Header{"X-Tenant": {"other"}}, "us-east")

	follow(page, "Keep a standby warm")
	search := r.routedCaller(t, "search")
	search.await(t, http.MethodGet, nil, "us-east")
	eventually(t, 30*time.Second, func() string {
		if got := search.call(t.Context(), http.MethodGet, nil); got != "us-east" {
			t.Fatalf("a mirrored request got %s", got)
		}
		return r.lacksAnsweredCopy(t)
	})

	if out, err := r.ctl(t, "us-west", "simulate", "--lose", "region=us-east"); !strings.Contains(out, "HTTPRoute/search routes requests") {
		t.Errorf("simulate does not name the route: %v\n%s", err, out)
	}
	t.Run("the console", r.showsRoutes)
}

func (s *scene) showsRoutes(t *testing.T) {
	l := listenForBrowser(t)
	go s.ForwardConsole(l, s.world.Clusters["us-west"])
	c := &onCall{Page: browser.New(t), s: s, url: "http://" + l.Addr().String() + "/"}
	c.open(t, "services/shop/orders")
	c.Shows(t, ".routes", "HTTPRoute/orders/reads Method is GET shop/orders-read:80 100% .*HTTPRoute/orders/writes Any request shop/orders:80")
	c.keep(t, "routes")
	c.open(t, "whatif/us-east")
	c.Shows(t, "main", "For this import alone, without HTTPRoute/search")
	if logged := c.Logged(); len(logged) > 0 {
		t.Errorf("the browser's console has %q", logged)
	}
}

func (s *scene) lacksAnsweredCopy(t *testing.T) string {
	t.Helper()
	answered := regexp.MustCompile(`(?m)^causeway_gateway_mirrored_requests_total\{backend="shop/search-shadow:80",result="answered",rule="HTTPRoute/search/0".*\} [1-9]`)
	for _, gateway := range s.Gateways["us-west"] {
		metrics, err := adminpage.Get(t.Context(), s.world.Clusters["us-west"].Site, gateway, "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		if answered.Match(metrics) {
			return ""
		}
	}
	return "the standby has answered no copy"
}

// routedCaller is a client in us-west that keeps its connection.
type routedCaller struct{ http.Client }

func (s *scene) routedCaller(t *testing.T, service string) *routedCaller {
	t.Helper()
	client := mesh.NewClient(s.world.Clusters["us-west"], "shop", service)
	var following sync.WaitGroup
	following.Go(func() { client.Run(t.Context()) })
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return client.Dial(ctx) }}
	t.Cleanup(func() { transport.CloseIdleConnections(); following.Wait() })
	return &routedCaller{http.Client{Transport: transport, Timeout: 10 * time.Second}}
}

// call returns the cluster that has answered, or else the status or the error.
func (c *routedCaller) call(ctx context.Context, method string, header http.Header) string {
	request, err := http.NewRequestWithContext(ctx, method, "http://shop/carts", http.NoBody)
	if err != nil {
		return err.Error()
	}
	if header != nil {
		request.Header = header
	}
	response, err := c.Do(request)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return err.Error()
	case response.StatusCode != http.StatusOK:
		return response.Status[:3]
	}
	cluster, _, _ := strings.Cut(string(body), "/")
	return cluster
}

func (c *routedCaller) await(t *testing.T, method string, header http.Header, cluster string) {
	t.Helper()
	eventually(t, time.Minute, func() string {
		if got := c.call(t.Context(), method, header); got != cluster {
			return method + " gets " + got + ", not " + cluster
		}
		return ""
	})
}

// repeat calls 100 times a second. stop makes a last call, and returns all answers without repetitions.
func (c *routedCaller) repeat(t *testing.T, method string) (stop func() string) {
	t.Helper()
	answers := []string{c.call(t.Context(), method, nil)}
	ctx, cancel := context.WithCancel(t.Context())
	var calling sync.WaitGroup
	calling.Go(func() {
		for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
			answers = append(answers, c.call(t.Context(), method, nil))
		}
	})
	return func() string {
		cancel()
		calling.Wait()
		return strings.Join(slices.Compact(append(answers, c.call(t.Context(), method, nil))), ", ")
	}
}
