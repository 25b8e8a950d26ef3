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
	a := &far{name: "a", endpoint: echoing(t, "")}
	r := newRig(t, httpRoute, nil, a)
	ask(t, browser(t, false), http.MethodPost, "http://"+r.address, strings.Repeat("x", size))
	eventually(t, "estimate for a new client's request of unknown length", func() bool {
		opens, c := a.opened(), dial(t, r.address)
		defer func() { _ = c.Close() }()
		_, _ = io.WriteString(c, "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n")
		eventually(t, "OPEN", func() bool { return a.opened() > opens })
		a.mu.Lock()
		defer a.mu.Unlock()
		return a.upload >= size && a.upload < 2*size
	})
}
