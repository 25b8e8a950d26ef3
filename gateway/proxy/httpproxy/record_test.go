package httpproxy

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"testing"

	"golang.org/x/net/http2"

	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

// trickle is a transport that gives its bytes in pieces.
type trickle struct {
	Transport
	rest []byte
	step int
}

func (*trickle) Await() error { return nil }

func (t *trickle) Take(p []byte) (int, error) {
	if len(t.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(p[:min(len(p), t.step)], t.rest)
	t.rest = t.rest[n:]
	return n, nil
}

// readRecords joins the parts of a message, of which it keeps the last head.
func readRecords(b []byte, step int, useHTTP2 bool, method string) (all Part, err error) {
	r := recordReader{in: input{from: &trickle{rest: b, step: step}}, http2: useHTTP2, method: method}
	for !all.End && err == nil {
		var p Part
		if p, err = r.read(); p.Head != nil {
			all.Head = p.Head
		}
		all.Data, all.Trailer, all.End = append(all.Data, p.Data...), p.Trailer, p.End
	}
	return all, err
}

func request1(t testing.TB, raw string) *Head {
	t.Helper()
	h, err := http1.ParseRequest(raw)
	if err != nil {
		t.Fatal(err)
	}
	return headOf(h)
}

func response2(status string, more ...string) *Head {
	fields := h2.Fields{{Name: ":status", Value: status}}
	for i := 0; i < len(more); i += 2 {
		fields = append(fields, h2.Fields{{Name: more[i], Value: more[i+1], Sensitive: true}}...)
	}
	h, _ := responseHead(fields)
	return h
}

func TestRecordsCarryAMessageHoweverTheyAreCut(t *testing.T) {
	want := Part{Head: response2("200", "cookie", "a"), Data: bytes.Repeat([]byte("data"), 20_000), Trailer: h2.Fields{{Name: "grpc-status", Value: "0"}}, End: true}
	b := appendPart(appendPart(nil, Part{Head: response2("103")}), want)
	for _, step := range []int{1, 7, len(b)} {
		if got, err := readRecords(b, step, true, "GET"); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("in pieces of %d: %d bytes, %v", step, len(got.Data), err)
		}
	}
}

// Later releases have to read these bytes.
func TestTheRecordsOfARequestAreAsDocumented(t *testing.T) {
	const head = "PUT / HTTP/1.1\r\nContent-Length: 2\r\n\r\n"
	got := appendPart(nil, Part{Head: request1(t, head), Data: []byte("ab"), End: true})
	if want := "\x01\x00\x00\x25" + head + "\x83\x00\x00\x02ab"; string(got) != want {
		t.Errorf("%q, want %q", got, want)
	}
	got = appendPart(nil, Part{Head: response2("204"), End: true})
	if want := "\x82\x00\x00\x13\x00\x00\x00\x00\x07\x00\x00\x00\x03:status204"; string(got) != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// The pod's connection is shared with other clusters' requests.
func TestAPeersRequestIsCheckedLikeAClients(t *testing.T) {
	put := request1(t, "PUT / HTTP/1.1\r\nContent-Length: 2\r\n\r\n")
	for name, p := range map[string]Part{
		"more than it says": {Head: put, Data: []byte("abGET / HTTP/1.1\r\n\r\n"), End: true},
		"less than it says": {Head: put, Data: []byte("a"), End: true},
		"a login":           {Head: request1(t, "GET / HTTP/1.1\r\nAuthorization: ntlm a\r\n\r\n"), End: true},
		"two lengths":       {Head: &Head{v1: &http1.Head{Raw: "PUT / HTTP/1.1\r\nContent-Length: 0\r\nContent-Length: 1\r\n\r\n"}}, End: true},
		"the other version": {Head: response2("200"), End: true},
		"no head":           {Data: []byte("a"), End: true},
	} {
		if _, err := readRecords(appendPart(nil, p), 1<<10, false, ""); !errors.Is(err, errRecord) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFailuresKeepTheirKindAcrossAStream(t *testing.T) {
	for _, want := range []error{ErrUnprocessed, ErrStale, h2.ErrRequestHeaderTooLarge, MalformedError("odd"), http2.StreamError{Code: http2.ErrCodeCancel}} {
		if got := parseFailure(appendFailure(nil, want)); !errors.Is(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	}
}

func TestAPeersTextStaysTextInAnError(t *testing.T) {
	got := Lost(parseFailure([]byte("\x00a\r\nSet-Cookie: \"b\""))).http1("GET").Head
	if want := `causeway; error=connection_terminated; details="a??Set-Cookie: \"b\""`; got.Get("proxy-status") != want || got.Get("set-cookie") != "" {
		t.Errorf("%q", got.v1.Raw)
	}
}

func TestAStatusThatIsNotThreeDigitsIsMalformed(t *testing.T) {
	for _, status := range []string{"", "0100", "+100", "+10", "101", "1000"} {
		if response2(status) != nil {
			t.Errorf("%q is accepted", status)
		}
	}
}

func FuzzRecords(f *testing.F) {
	f.Add(appendPart(nil, Part{Head: response2("200"), Data: []byte("a"), Trailer: h2.Fields{{Name: "a"}}, End: true}), true, true, uint8(3))
	f.Add(appendPart(nil, Part{Head: request1(f, "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"), Data: []byte("1\r\na\r\n0\r\n\r\n"), End: true}), false, false, uint8(3))
	f.Fuzz(func(t *testing.T, b []byte, useHTTP2, response bool, step uint8) {
		method := map[bool]string{true: "GET"}[response]
		got, err := readRecords(b, int(step)+1, useHTTP2, method)
		if err != nil {
			return
		}
		again, err := readRecords(appendPart(nil, got), 1<<20, useHTTP2, method)
		if err != nil || got.Head == nil || !reflect.DeepEqual(got, again) {
			t.Fatalf("%+v has become %+v, %v", got, again, err)
		}
	})
}
