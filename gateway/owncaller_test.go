package gateway_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// No policy asks for the caller header in these tests, so the pod must get none.

func TestAClientsCallerHeaderIsRemovedFromEachKindOfHTTP1Connection(t *testing.T) {
	eachPlacement(t, func(t *testing.T, at placement) {
		pooled := at.imports(t, httpExport{pods: callerPod(t, listen(t))})
		proxied := at.imports(t, httpExport{pods: callerPod(t, proxiedListener{listen(t)}), proxyProtocol: true})
		for _, c := range []struct{ name, address, target, field string }{
			{"PROXY protocol", proxied.address, "/", "Accept: */*"},
			{"declined WebSocket", pooled.address, "/", "Upgrade: websocket"},
			{"other upgrade", pooled.address, "/", "Upgrade: SPDY/3.1"},
			{"NTLM", pooled.address, "/", "Authorization: NTLM x"},
			{"long request line", pooled.address, "/" + strings.Repeat("a", 20_000), "Accept: */*"},
		} {
			t.Run(c.name, func(t *testing.T) {
				conn := rawFromWeb(t, c.address)
				conn.exchange(t, rawHead("GET "+c.target+" HTTP/1.1", "Host: shop", c.field, "Causeway-Caller: a")).wantBody(t, "")
				for request, echo := range forgeries {
					conn.exchange(t, request).wantBody(t, echo)
				}
			})
		}
		t.Run("WebSocket", func(t *testing.T) {
			c := rawFromWeb(t, pooled.address)
			r := c.exchange(t, rawHead("GET /switch HTTP/1.1", "Host: shop", "Connection: Upgrade", "Upgrade: websocket", "Causeway-Caller: a"))
			if r.wantStatus(t, http.StatusSwitchingProtocols); r.header.Get("Seen") != "" {
				t.Errorf("the pod has seen %q", r.header.Get("Seen"))
			}
			for _, frame := range []string{"\x82\x03\x00\x01\n", "\x81\x13\nCauseway-Caller: a"} {
				_, _ = io.WriteString(c, frame)
				if err := expectBytes(c.r, frame); err != nil {
					t.Error(err)
				}
			}
		})
	})
}

func TestACallerHeaderInMalformedHTTPEndsTheConnection(t *testing.T) {
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.imports(t, httpExport{pods: []string{rawPod(t, named("pod"))}})
		c := rawFromWeb(t, s.address)
		const lenient = "GET  / HTTP/1.1\n"
		_, _ = io.WriteString(c, lenient)
		if err := expectBytes(c.r, "pod "+lenient); err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(c, "Causeway-Caller : a\n\n")
		_ = c.CloseWrite()
		if got, _ := io.ReadAll(c.r); len(got) > 0 {
			t.Errorf("the pod has echoed %q", got)
		}
		s.wantNoBlame(t)
	})
}

func TestAClientsCallerHeaderIsRemovedFromPlainTLS(t *testing.T) {
	ca, _, east, _ := pair(t)
	pods := callerPod(t, listen(t))
	east.publish(t, func(x *table.Table) { x.Served[port] = table.Served{Port: port, Endpoints: pods, HTTP: true} })
	dial := func(context.Context, string, string) (net.Conn, error) {
		c, err := dialTLS(t, east.address, ca.Source(id("eu-west", "gateway")), checkoutName)
		return struct{ net.Conn }{c}, err // the transport must not take it for its own TLS
	}
	t.Run("HTTP/1", func(t *testing.T) {
		c, err := dial(t.Context(), "", "")
		if err != nil {
			t.Fatal(err)
		}
		r := bufio.NewReader(c)
		for request, echo := range forgeries {
			_, _ = io.WriteString(c, request)
			response, err := http.ReadResponse(r, nil)
			if err != nil {
				t.Fatal(err)
			}
			replyOf(response).wantBody(t, echo)
			_ = response.Body.Close()
		}
	})
	t.Run("HTTP/2", func(t *testing.T) {
		transport := &http.Transport{DialContext: dial, Protocols: new(http.Protocols)}
		transport.Protocols.SetUnencryptedHTTP2(true)
		defer transport.CloseIdleConnections()
		// The later requests refer to what the earlier ones have put into HPACK's table. The third needs several frames.
		for _, header := range []http.Header{
			{}, {"Causeway-Caller": {"a"}}, {"Causeway-Caller": {"a"}, "Large": {strings.Repeat("~", 40_000)}}, {}, {"Causeway_caller": {"b"}},
		} {
			request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://shop/", io.MultiReader(strings.NewReader("x")))
			if err != nil {
				t.Fatal(err)
			}
			request.Header, request.Trailer = header, http.Header{"Sum": {"1"}}
			if len(header) > 0 {
				request.Trailer.Set("Causeway-Caller", "c")
			}
			response, err := transport.RoundTrip(request)
			if err != nil {
				t.Fatal(err)
			}
			replyOf(response).wantBody(t, "x1")
			_ = response.Body.Close()
		}
	})
}
