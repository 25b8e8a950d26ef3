package egress

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Who keeps connections is asked to make new ones, and loses nothing.
func TestClientsAreAskedToComeAgainElsewhere(t *testing.T) {
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", nil)})
	c := browser(t, false)
	r.egress.Leave()
	res, err := c.Get("http://" + r.address)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, res.Body)
	_ = res.Body.Close()
	if !res.Close {
		t.Error("the answer does not say `Connection: close`")
	}
	h2 := browser(t, true)
	for range 2 { // the second finds the connection gone by GOAWAY
		ask(t, h2, http.MethodPost, "http://"+r.address, "x")
	}
	if n := r.count(t, "causeway_gateway_http_clients_total", "http2"); n != 2 {
		t.Errorf("two requests of HTTP/2 came on %g connections, want 2", n)
	}
}

func TestDrainLetsARequestEndAndNoIdleClientHoldsItUp(t *testing.T) {
	t.Parallel()
	bothVersions(t, func(t *testing.T, c *http.Client) {
		began, finish := make(chan struct{}), make(chan struct{})
		r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/slow" {
				close(began)
				<-finish
			}
		})})
		idle := browser(t, false)
		ask(t, idle, http.MethodGet, "http://"+r.address, "")
		answer := make(chan string, 1)
		go func() {
			_, got := ask(t, c, http.MethodPost, "http://"+r.address+"/slow", "x")
			answer <- got
		}()
		<-began
		drained := make(chan struct{})
		go func() { r.stop(); close(drained) }()
		eventually(t, "the drain to begin", r.egress.sessions.Leaving)
		select {
		case <-drained:
			t.Error("the drain does not wait for the request")
		case <-time.After(50 * time.Millisecond):
		}
		close(finish)
		if got := <-answer; got != "a" {
			t.Errorf("%q answers", got)
		}
		within(t, func() { <-drained })
	})
}

// An upgrade on one host: nobody was told of it before.
func TestARequestThatMeetsTheBeginningOfTheDrainIsAnswered(t *testing.T) {
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", nil)})
	kept, fresh := dial(t, r.address), dial(t, r.address)
	asks := func(who string, c net.Conn) *http.Response {
		t.Helper()
		_, _ = io.WriteString(c, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n")
		res, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatalf("the %s client gets %v", who, err)
		}
		_, _ = io.Copy(io.Discard, res.Body)
		return res
	}
	asks("kept", kept)
	eventually(t, "two clients", func() bool {
		r.egress.mu.Lock()
		defer r.egress.mu.Unlock()
		return len(r.egress.clients) == 2
	})
	drained := make(chan struct{})
	go func() { r.stop(); close(drained) }()
	eventually(t, "closed port", func() bool {
		c, err := net.Dial("tcp", r.address)
		if err == nil {
			tunnel.Reset(c)
		}
		return err != nil && r.egress.sessions.Leaving()
	})
	for who, c := range map[string]net.Conn{"kept": kept, "new": fresh} {
		if res := asks(who, c); !res.Close {
			t.Errorf("the %s client is not told to come again elsewhere", who)
		}
	}
	within(t, func() { <-drained })
}

// A service that no endpoint serves is left alone after a few tries: its clients go
// straight to where they are served, and other services of the cluster go on there.
func TestAServiceWithoutEndpointsIsHeldBackForConnectionsToo(t *testing.T) {
	a, b := &far{name: "a"}, &far{name: "b", endpoint: mirror(t, "b")}
	a.set(tunnel.NoEndpoint)
	route := httpRoute
	route.AppProtocol = ""
	r := newRig(t, route, nil, a, b)
	for range 20 {
		c := dial(t, r.address)
		if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
	}
	if n := a.opened(); n > 10 { // five, and trials
		t.Errorf("a was asked %d times", n)
	}
	if n := r.count(t, "causeway_gateway_target_held_total", "a"); n < 1 {
		t.Errorf("it was held back %g times", n)
	}
}
