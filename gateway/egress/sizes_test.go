package egress

import (
	"crypto/rand"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

func echoing(t *testing.T, name string) string {
	t.Helper()
	return says(t, name, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	})
}

// The peer's reserve lets more follow OPEN than is kept for a retry.
func TestALargeRequestThatIsRefusedReachesTheNextClusterWhole(t *testing.T) {
	body := strings.Repeat(rand.Text(), 20_000)
	for name, h2 := range map[string]bool{"HTTP/1": false, "HTTP/2": true} {
		t.Run(name, func(t *testing.T) {
			a := &far{name: "a", endpoint: echoing(t, "a")}
			r := newRig(t, httpRoute, nil, a, &far{name: "b", endpoint: echoing(t, "b")})
			c := browser(t, h2)
			post := func(from string) {
				t.Helper()
				if status, got := ask(t, c, http.MethodPost, "http://"+r.address, body); status != 200 || got != body+from {
					t.Fatalf("%d with %d bytes, want the whole body back from %s", status, len(got), from)
				}
			}
			for range 5 {
				post("a")
			}
			a.mu.Lock()
			a.refuses, a.awaitsBody = tunnel.NoEndpoint, int64(len(body))
			a.mu.Unlock()
			post("b")
		})
	}
}

func TestAClientStartsWithItsServicesSizes(t *testing.T) {
	const size = 300 << 10
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: echoing(t, "")})
	ask(t, browser(t, false), http.MethodPost, "http://"+r.address, strings.Repeat("x", size))
	next := &session{usual: r.egress.front.sizes.of(checkout)}
	eventually(t, "estimate", func() bool {
		request, response := next.expect(-1)
		return request >= size && response >= size && request+response < 3*size
	})
	next.own.response.Store(100)
	if request, response := next.expect(7); request != 7 || response != 100 {
		t.Errorf("a client with sizes of its own expects %d and %d bytes", request, response)
	}
}
