package gateway_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

const (
	webHeader     = `cluster="eu-west", namespace="shop", serviceaccount="web"`
	unknownHeader = `cluster="eu-west"`
)

func withHeader() access.Policy {
	p := allowing()
	p.CallerHeader = true
	return p
}

// callerPod answers with the values of all headers and trailers that have "caller" in their name, and with the
// request's body. On /switch it then switches to WebSocket, and echoes.
func callerPod(t *testing.T, l net.Listener) []string {
	t.Helper()
	server := &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var seen []string
		for _, fields := range []http.Header{r.Header, r.Trailer} {
			for name, values := range fields {
				if strings.Contains(strings.ToLower(name), "caller") {
					seen = append(seen, values...)
				}
			}
		}
		if r.URL.Path != "/switch" {
			_, _ = io.WriteString(w, strings.Join(seen, "|")+string(body)+r.Trailer.Get("Sum"))
			return
		}
		c, rw, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer func() { _ = c.Close() }()
		_, _ = fmt.Fprint(c, rawHead("HTTP/1.1 101 Switching Protocols", "Connection: Upgrade", "Upgrade: websocket", "Seen: "+strings.Join(seen, "|")))
		_, _ = io.Copy(c, rw)
	})}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return []string{l.Addr().String()}
}

func rawFromWeb(t *testing.T, address string) rawConn {
	t.Helper()
	c := dialFrom(t, webIP, address)
	return rawConn{c.(*net.TCPConn), bufio.NewReader(c)}
}

func (r httpReply) wantBody(t *testing.T, want string) {
	t.Helper()
	if r.body != want {
		t.Errorf("status %d with the body %q, want %q", r.status, r.body, want)
	}
}

// forgeries are HTTP/1 requests that claim a caller, and what a callerPod echoes behind the true one.
var forgeries = map[string]string{
	rawHead("GET / HTTP/1.1", "Host: shop", "Causeway-Caller: a", "causeway_caller: b", "CAUSEWAY.CALLER: c", "Causeway-Caller: d"): "",
	rawHead("GET / HTTP/1.1", "Host: shop", "Connection: Causeway-Caller"):                                                          "",
	rawHead("POST / HTTP/1.1", "Host: shop", "Transfer-Encoding: chunked") + "1\r\nx\r\n0\r\nCauseway_Caller: a\r\nSum: 1\r\n\r\n":  "x1",
}

func TestNoHeaderOrTrailerForgesTheCaller(t *testing.T) {
	eachPlacementAndVersion(t, func(t *testing.T, at placement, v httpVersion) {
		s := at.guarded(t, httpExport{pods: callerPod(t, listen(t))}, withHeader())
		for ip, want := range map[string]string{webIP: webHeader, nodeIP: unknownHeader} {
			c := s.clientFrom(t, v, ip)
			request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, c.url, io.MultiReader(strings.NewReader("x")))
			if err != nil {
				t.Fatal(err)
			}
			request.Header = http.Header{"Causeway-Caller": {"a", "b"}, "Causeway_caller": {"c"}}
			request.Trailer = http.Header{"Causeway-Caller": {"d"}, "Sum": {"1"}}
			response, err := c.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			replyOf(response).wantBody(t, want+"x1")
			_ = response.Body.Close()
		}
	})
}

func TestNoKindOfHTTP1ConnectionForgesTheCaller(t *testing.T) {
	eachPlacement(t, func(t *testing.T, at placement) {
		pooled := at.guarded(t, httpExport{pods: callerPod(t, listen(t))}, withHeader())
		proxied := at.guarded(t, httpExport{pods: callerPod(t, proxiedListener{listen(t)}), proxyProtocol: true}, withHeader())
		for _, c := range []struct{ address, first string }{
			{pooled.address, "Accept: */*"},
			{proxied.address, "Accept: */*"},
			{pooled.address, "Upgrade: websocket"}, // which the pod declines
			{pooled.address, "Upgrade: TLS/1.0"},
			{pooled.address, "Authorization: NTLM x"},
		} {
			conn := rawFromWeb(t, c.address)
			conn.exchange(t, rawHead("GET / HTTP/1.1", "Host: shop", c.first, "Causeway-Caller: a")).wantBody(t, webHeader)
			for request, echo := range forgeries {
				conn.exchange(t, request).wantBody(t, webHeader+echo)
			}
		}
	})
}

func TestAWebSocketGetsTheCallerAndThenCarriesAnyBytes(t *testing.T) {
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.guarded(t, httpExport{pods: callerPod(t, listen(t))}, withHeader())
		c := rawFromWeb(t, s.address)
		r := c.exchange(t, rawHead("GET /switch HTTP/1.1", "Host: shop", "Connection: Upgrade", "Upgrade: websocket", "Causeway-Caller: a"))
		if r.wantStatus(t, http.StatusSwitchingProtocols); r.header.Get("Seen") != webHeader {
			t.Errorf("the pod has seen %q", r.header.Get("Seen"))
		}
		const frame = "\x82\x03\x00\x01\n"
		_, _ = io.WriteString(c, frame)
		if err := expectBytes(c.r, frame); err != nil {
			t.Error(err)
		}
	})
}

func TestBytesThatCouldHideACallerHeaderReachNoPod(t *testing.T) {
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.guarded(t, httpExport{pods: []string{rawPod(t, named("pod"))}}, allowing())
		const noHTTP = "GET  / HTTP/1.1\r\n"
		before := rawFromWeb(t, s.address)
		_, _ = io.WriteString(before, noHTTP)
		if err := expectBytes(before.r, "pod "+noHTTP); err != nil {
			t.Fatal(err)
		}
		s.exporter.guard(t, withHeader())
		wantEnded(t, before)
		for _, text := range []string{noHTTP, rawHead("CONNECT shop:80 HTTP/1.1"), rawHead("GET /"+strings.Repeat("a", 20_000)+" HTTP/1.1", "Causeway-Caller: a")} {
			c := rawFromWeb(t, s.address)
			_, _ = io.WriteString(c, text)
			if got, _ := io.ReadAll(c); len(got) > 0 {
				t.Errorf("the pod has answered %.40q", got)
			}
		}
		s.wantNoBlame(t)
	})
}

func TestPlainTLSCannotForgeTheCaller(t *testing.T) {
	ca, _, east, _ := pair(t)
	pods := callerPod(t, listen(t))
	east.publish(t, func(x *table.Table) { x.Served[port] = table.Served{Port: port, Endpoints: pods, HTTP: true} })
	east.guard(t, withHeader())
	c, err := dialTLS(t, east.address, ca.Source(id("eu-west", "gateway")), checkoutName)
	if err != nil {
		t.Fatal(err)
	}
	r := bufio.NewReader(c)
	for request, echo := range forgeries {
		for i := range len(request) { // a TLS record for each byte
			_, _ = io.WriteString(c, request[i:i+1])
		}
		response, err := http.ReadResponse(r, nil)
		if err != nil {
			t.Fatal(err)
		}
		replyOf(response).wantBody(t, unknownHeader+echo)
		_ = response.Body.Close()
	}
}
