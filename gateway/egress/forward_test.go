package egress

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

func TestAPostOnAKeptConnectionFollowsOpenAndSurvivesARefusal(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		echo := func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			_, _ = w.Write(body)
		}
		a, b := &far{name: "a", endpoint: says(t, "a", nil)}, &far{name: "b", endpoint: says(t, "b", echo)}
		r := newRig(t, httpRoute, nil, a, b)
		defer c.CloseIdleConnections()
		ask(t, c, http.MethodPost, "http://"+r.address, "first")
		a.set(tunnel.Overloaded)
		long := strings.Repeat("0123456789", 50_000)
		if status, got := ask(t, c, http.MethodPost, "http://"+r.address, long); status != http.StatusOK || got != long+"b" {
			t.Errorf("%d with %d bytes, want b's echo", status, len(got))
		}
	})
}

// Each pooled connection that it breaks looks like one that was just closing.
func TestARequestThatBreaksConnectionsIsSentAtMostTwice(t *testing.T) {
	for attempts, want := range map[int]int32{0: 1, 2: 2, 5: 2} {
		var seen atomic.Int32
		pod := says(t, "a", func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/breaks" {
				seen.Add(1)
				panic(http.ErrAbortHandler)
			}
		})
		route := table.Route{AppProtocol: "http", HTTP: federation.HTTPPolicy{Retries: &federation.HTTPRetries{Attempts: attempts}}}
		r, c := newRig(t, route, nil, &far{name: "a", endpoint: pod}), browser(t, false)
		ask(t, c, http.MethodGet, "http://"+r.address, "")
		if status, _ := ask(t, c, http.MethodGet, "http://"+r.address+"/breaks", ""); status != http.StatusBadGateway || seen.Load() != want {
			t.Errorf("with %d attempts: status %d after %d tries", attempts, status, seen.Load())
		}
		c.CloseIdleConnections()
	}
}

func TestAnUpgradeThatNobodyTakesIsToldWhy(t *testing.T) {
	r := newRig(t, httpRoute, nil, &far{name: "a"})
	got := r.raw(t, "GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	if !strings.HasPrefix(got, "HTTP/1.1 503 ") || !strings.Contains(got, "Proxy-Status: causeway; error=destination_unavailable") {
		t.Errorf("%q", got)
	}
}

func TestEmptyLinesDoNotLiftTheHeaderTimeout(t *testing.T) {
	r := newRig(t, table.Route{AppProtocol: "http", Rule: impatient}, nil, &far{name: "a"})
	if got := r.raw(t, "\r\n\r\nGET / HTTP/1.1\r\nX: "); !strings.HasPrefix(got, "HTTP/1.1 408 ") {
		t.Errorf("%q", got)
	}
}

func TestAnErrorBeforeTheEndOfTheBodySaysThatTheConnectionEnds(t *testing.T) {
	r := newRig(t, httpRoute, nil, &far{name: "a"})
	if got := r.raw(t, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\n"); !strings.Contains(got, "\r\nConnection: close\r\n") {
		t.Errorf("%q", got)
	}
}
