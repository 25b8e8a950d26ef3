package egress

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

func withTimeout(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// mirror is an endpoint that greets, and then sends back what it gets.
func mirror(t *testing.T, greeting string) string {
	t.Helper()
	l := listen(t)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer func() { _ = c.Close() }()
				_, _ = io.WriteString(c, greeting)
				_, _ = io.Copy(c, c)
			}()
		}
	}()
	return l.Addr().String()
}

func dial(t *testing.T, address string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	return c
}

// A service that promises HTTP and speaks something else is carried as it is.
func TestWhatIsNotHTTPIsCarriedUnread(t *testing.T) {
	long := "GET /" + strings.Repeat("x", 16<<10)
	for name, said := range map[string]string{
		"a binary protocol": "\x16\x03\x01\x02\x00\x01", "a text protocol": "PING\r\n", "HTTP/0.9": "GET /\r\n",
		"a proxy's client": "CONNECT db:5432 HTTP/1.1\r\nHost: db\r\n\r\n\x00\x01", "an endless line": long, "half a line": "GET /x HTT",
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: mirror(t, "")})
			c := dial(t, r.address)
			if _, err := io.WriteString(c, said); err != nil {
				t.Fatal(err)
			}
			if err := c.(*net.TCPConn).CloseWrite(); err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(c); err != nil || string(got) != said {
				t.Errorf("%q came back, %v", got, err)
			}
		})
	}
}

func TestAServerThatSpeaksFirstIsHeard(t *testing.T) {
	route := httpRoute
	route.Rule = silentClients
	r := newRig(t, route, nil, &far{name: "a", endpoint: mirror(t, "220 ready\r\n")})
	if line, err := bufio.NewReader(dial(t, r.address)).ReadString('\n'); err != nil || line != "220 ready\r\n" {
		t.Errorf("%q, %v", line, err)
	}
}

func TestUpgradedConnectionsCarryAnything(t *testing.T) {
	endpoint := says(t, "a", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "websocket" {
			t.Errorf("the endpoint was asked for %q", r.Header.Get("Upgrade"))
		}
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", "websocket")
		w.WriteHeader(http.StatusSwitchingProtocols)
		c, rw, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer func() { _ = c.Close() }()
		_, _ = io.Copy(c, rw)
	})
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: endpoint})
	c := dial(t, r.address)
	sent, received := "GET /chat HTTP/1.1\r\nHost: shop\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n", new(bytes.Buffer)
	if _, err := io.WriteString(c, sent); err != nil {
		t.Fatal(err)
	}
	in := bufio.NewReader(io.TeeReader(c, received))
	res, err := http.ReadResponse(in, nil)
	if err != nil || res.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("%v, %v", res, err)
	}
	for _, said := range []string{"\x00\x01one", "two\r\n\r\n"} {
		if _, err := io.WriteString(c, said); err != nil {
			t.Fatal(err)
		}
		sent += said
		got := make([]byte, len(said))
		if _, err := io.ReadFull(in, got); err != nil || string(got) != said {
			t.Fatalf("%q came back, %v", got, err)
		}
	}
	_ = c.Close()
	for way, n := range map[string]int{"out": len(sent), "in": received.Len()} {
		eventually(t, "count of all that went "+way, func() bool { return int(r.count(t, "causeway_gateway_bytes_total", way)) == n })
	}
}

// Java's client asks for it with the first request of each connection. An endpoint that sees a part of that answers 400.
func TestAnUpgradeToHTTP2IsNotAskedForHalf(t *testing.T) {
	seen := make(chan http.Header, 1)
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: says(t, "a", func(_ http.ResponseWriter, r *http.Request) { seen <- r.Header })})
	c := dial(t, r.address)
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: shop\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAEAAEAA\r\nX-Own: 1\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if res, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("%v, %v", res, err)
	}
	got := <-seen
	for _, name := range []string{"Connection", "Upgrade", "Http2-Settings"} {
		if v, has := got[name]; has {
			t.Errorf("the endpoint sees %s: %q", name, v)
		}
	}
	if got.Get("X-Own") != "1" {
		t.Error("the client's own header is lost")
	}
}
