package gateway_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func rawHead(lines ...string) string { return strings.Join(lines, "\r\n") + "\r\n\r\n" }

func asks(lines ...string) step    { return step{kind: requestHead, text: rawHead(lines...)} }
func answers(lines ...string) step { return step{kind: responseHead, text: rawHead(lines...)} }
func uploads(text string) step     { return step{kind: clientBytes, text: text} }
func returns(text string) step     { return step{kind: podBytes, text: text} }

func (s step) needing(option string) step { s.needs = option; return s }
func (s step) ahead() step                { s.pipelined = true; return s }

// kept is a script after which the client's connection must serve another request.
func kept(steps ...step) script  { return script{steps: steps} }
func final(steps ...step) script { return script{steps: steps, last: true} }

// answered is a request, made of steps, that gets a plain 200.
func answered(steps ...step) script {
	return kept(append(steps, answers("HTTP/1.1 200 OK", "Content-Length: 2"), returns("ok"))...)
}

// numbered is n bytes, a multiple of 16, in which any piece that is lost or moved shows.
func numbered(n int) string {
	var b strings.Builder
	for i := range n / 16 {
		fmt.Fprintf(&b, "%015d,", i)
	}
	return b.String()
}

const (
	hostLine    = "Host: shop"
	chunkedLine = "Transfer-Encoding: chunked"
)

func requestScripts() map[string]script {
	large := numbered(4 << 20)
	target := func(target string) script { return answered(asks("GET "+target+" HTTP/1.1", hostLine)) }
	headers := func(lines ...string) script { return answered(asks(append([]string{"GET / HTTP/1.1"}, lines...)...)) }
	return map[string]script{
		"GET":             target("/a?b=c"),
		"bare_percent":    target("/50%off"),
		"absolute_target": answered(asks("GET http://origin.test/a HTTP/1.1", "Host: origin.test")),
		"dot segments":    target("//a/../b/./%2e%2E/%2f;p=1"),
		"odd query":       target(`/a?b=%zz;c=[1]&d={"e"}|^&&#f`),
		"empty query":     target("/a?"),
		"bytes above 127": target("/caf\xc3\xa9/\xff"),
		"long target":     target("/" + numbered(32<<10)),
		"OPTIONS *":       answered(asks("OPTIONS * HTTP/1.1", hostLine)),
		"odd method":      answered(asks("m-Search /a HTTP/1.1", hostLine)),

		"header_case":       headers(hostLine, "SOAPAction: b", "x-lower: c", "X_UNDER.score: d"),
		"header order":      headers("Z: 1", "Cookie: a=1", "A: 2", "hOsT: Shop:80", "Cookie: b=2", "Z: 3"),
		"header whitespace": headers(hostLine, "A:none", "B: \t padded \t ", "Empty:", "C: caf\xe9"),
		"proxy headers":     headers(hostLine, "Forwarded: for=a", "X-Forwarded-For: b", "Via: 1.1 c", "Proxy-Authorization: Basic ZA=="),
		"hop-by-hop lines":  headers(hostLine, "Connection: keep-alive, X-Hop", "X-Hop: 1", "Keep-Alive: timeout=5", "Proxy-Connection: keep-alive", "X-End: 2"),
		"no Host":           headers(),
		"100 KiB head":      headers(hostLine, "Cookie: "+numbered(100<<10)),

		"POST":                answered(asks("POST / HTTP/1.1", hostLine, "Content-Length: 5"), uploads("hello")),
		"POST without length": answered(asks("POST / HTTP/1.1", hostLine)),
		"GET with a body":     answered(asks("GET / HTTP/1.1", hostLine, "content-length: 005"), uploads("hello").ahead()),
		"body like a request": answered(asks("POST / HTTP/1.1", hostLine, fmt.Sprint("Content-Length: ", len(ordinaryRequest))), uploads(ordinaryRequest)),
		"chunked upload": answered(asks("POST / HTTP/1.1", hostLine, "transfer-encoding: Chunked", "Trailer: x-SUM"),
			uploads("5;name=\"a b\"\r\nhello\r\n"), uploads("00A\r\n0123456789\r\n0;last\r\nx-SUM: 15\r\n\r\n")),
		"large upload": answered(asks("PUT / HTTP/1.1", hostLine, fmt.Sprint("Content-Length: ", len(large))), uploads(large)),
		"large chunked upload": answered(asks("POST / HTTP/1.1", hostLine, chunkedLine),
			uploads(fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", len(large), large))),
	}
}

func responseScripts() map[string]script {
	get, large := asks("GET / HTTP/1.1", hostLine), numbered(4<<20)
	head := asks("HEAD / HTTP/1.1", hostLine)
	return map[string]script{
		"response spelling": kept(get, answers("HTTP/1.1 299 Fine by me", "etag:\"a\"", "Set-Cookie: b", "WWW-authenticate: c", "Set-Cookie: d", "content-LENGTH: 0")),
		"no reason phrase":  kept(get, answers("HTTP/1.1 200 ", "Content-Length: 0")),
		"100 KiB response":  kept(get, answers("HTTP/1.1 200 OK", "Set-Cookie: "+numbered(100<<10), "Content-Length: 0")),
		"large download":    kept(get, answers("HTTP/1.1 200 OK", fmt.Sprint("Content-Length: ", len(large))), returns(large)),
		"chunked response": kept(get, answers("HTTP/1.1 200 OK", chunkedLine, "Trailer: x-SUM"),
			returns("5;name=value\r\nhello\r\n00A\r\n0123456789\r\n0\r\nx-SUM: 15\r\n\r\n")),
		"server-sent events": kept(get, answers("HTTP/1.1 200 OK", "Content-Type: text/event-stream", chunkedLine),
			returns("9\r\ndata: 1\n\n\r\n"), returns("9\r\ndata: 2\n\n\r\n"), returns("0\r\n\r\n")),
		"1xx":          answered(get, answers("HTTP/1.1 102 Processing"), answers("HTTP/1.1 103 Early Hints", "Link: </a>")),
		"HEAD":         kept(head, answers("HTTP/1.1 200 OK", "Content-Length: 1000")),
		"HEAD chunked": kept(head, answers("HTTP/1.1 200 OK", chunkedLine)),
		"204":          kept(get, answers("HTTP/1.1 204 No Content")),
		"304":          kept(get, answers("HTTP/1.1 304 Not Modified", "Content-Length: 1000", "Content-Type: text/plain")),
		"pod's 500":    kept(get, answers("HTTP/1.1 500 Oops", "Content-Length: 4"), returns("oops")),
		"ends by close": final(get, answers("HTTP/1.1 200 OK", "Connection: close"),
			returns("until "), returns("the end"), step{kind: podCloses}),
	}
}

func connectionScripts() map[string]script {
	ok, closes := answers("HTTP/1.1 200 OK", "Content-Length: 2"), step{kind: podCloses}
	expect := asks("POST / HTTP/1.1", hostLine, "Expect: 100-continue", "Content-Length: 5")
	connect := asks("CONNECT origin.test:443 HTTP/1.1", "Host: origin.test:443")
	upgrade := asks("GET /chat HTTP/1.1", hostLine, "Connection: keep-alive, Upgrade", "Upgrade: websocket",
		"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Version: 13").needing("upgrade")
	return map[string]script{
		"half_close":        final(asks("GET / HTTP/1.1", hostLine), step{kind: clientShuts}, ok, returns("ok"), closes),
		"Connection: close": final(asks("GET / HTTP/1.1", hostLine, "Connection: close"), ok, returns("ok"), closes),
		"HTTP 1.0":          final(asks("GET / HTTP/1.0"), answers("HTTP/1.0 200 OK", "Content-Length: 2"), returns("ok"), closes),
		"HTTP 1.0 by close": final(asks("GET / HTTP/1.0"), answers("HTTP/1.0 200 OK"), returns("ok"), closes),
		"HTTP 1.0 keep-alive": kept(asks("GET / HTTP/1.0", "Connection: Keep-Alive"),
			answers("HTTP/1.0 200 OK", "Connection: Keep-Alive", "Content-Length: 2").needing("keep-alive"), returns("ok")),
		"pipelining": kept(asks("GET /1 HTTP/1.1", hostLine), ok, returns("/1"),
			asks("HEAD /2 HTTP/1.1", hostLine).ahead(), ok, asks("GET /3 HTTP/1.1", hostLine).ahead(), ok, returns("/3")),
		"Expect":            answered(expect, answers("HTTP/1.1 100 Continue"), uploads("hello")),
		"Expect unanswered": answered(expect, uploads("hello")),
		"Expect refused":    final(expect, answers("HTTP/1.1 417 Expectation Failed", "Connection: close", "Content-Length: 0"), closes),
		"early 413": final(asks("POST / HTTP/1.1", hostLine, "Content-Length: 1000000000"), uploads("first"),
			step{kind: unreadBytes, text: strings.Repeat("x", 4<<20)},
			answers("HTTP/1.1 413 Content Too Large", "Connection: close", "Content-Length: 9"), returns("too large")),
		"both ways at once": kept(asks("POST / HTTP/1.1", hostLine, chunkedLine), uploads("1\r\na\r\n"), answers("HTTP/1.1 200 OK", chunkedLine),
			returns("1\r\nA\r\n"), uploads("1\r\nb\r\n0\r\n\r\n"), returns("1\r\nB\r\n0\r\n\r\n")),
		"WebSocket": final(upgrade, answers("HTTP/1.1 101 Switching Protocols", "Upgrade: websocket", "Connection: Upgrade",
			"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=").needing("upgrade"),
			returns("\x81\x02hi"), uploads("\x81\x82\x00\x00\x00\x00ho"), returns("\x88\x00"), closes),
		"WebSocket refused": kept(upgrade, answers("HTTP/1.1 403 Forbidden", "Content-Length: 2"), returns("no")),
		"CONNECT": final(connect, answers("HTTP/1.1 200 Connection established"),
			uploads("\x16\x03\x01\x00\x02hi"), returns("\x16\x03\x03\x00\x02ho"), uploads(ordinaryRequest), closes),
		"CONNECT refused": kept(connect, answers("HTTP/1.1 407 Proxy Authentication Required", "Proxy-Authenticate: Basic", "Content-Length: 0")),
	}
}

// Each script is played straight to a pod and through gateways. Heads must arrive alike but for their hop-by-hop
// lines, and all other bytes exactly.
func TestHTTPMessagesArriveUnchanged(t *testing.T) {
	t.Parallel()
	tables := []map[string]script{requestScripts(), responseScripts(), connectionScripts()}
	eachPlacement(t, func(t *testing.T, at placement) {
		s := at.imports(t, httpExport{})
		for _, scripts := range tables {
			for name, script := range scripts {
				for position, before := range positions {
					t.Run(name+"/"+position, func(t *testing.T) {
						control, pod := startScriptedPod(t), startScriptedPod(t)
						direct := script.play(t, control, control.address, before)
						s.setPods(t, pod.address)
						if diff := cmp.Diff(direct, script.play(t, pod, s.address, before)); diff != "" {
							t.Errorf("heads differ (-direct +through gateways):\n%.2000s", diff)
						}
					})
				}
			}
		}
	})
}
