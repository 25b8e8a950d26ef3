package egress

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

const refusedStream = 7

// h2frame is an HTTP/2 frame with a payload of numbers.
func h2frame(kind byte, stream uint32, payload ...uint32) []byte {
	b := binary.BigEndian.AppendUint32([]byte{0, 0, byte(4 * len(payload)), kind, 0}, stream)
	for _, n := range payload {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	return b
}

// turningAway is an HTTP/2 endpoint that says frames to the first request once its body is there, and
// is replaced by next then.
func turningAway(t *testing.T, body string, frames []byte, next string) string {
	t.Helper()
	l := listen(t)
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		_, _ = c.Write(h2frame(4, 0)) // SETTINGS
		var got []byte
		for buf := make([]byte, 4<<10); !bytes.Contains(got, []byte(body)); {
			n, err := c.Read(buf)
			if err != nil {
				t.Error(err)
				return
			}
			got = append(got, buf[:n]...)
		}
		_, _ = c.Write(frames)
		go func() { _, _ = io.Copy(io.Discard, c); _ = c.Close() }()
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			to, err := net.Dial("tcp", next)
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(to, c); _ = to.Close() }()
			go func() { _, _ = io.Copy(c, to); _ = c.Close() }()
		}
	}()
	return l.Addr().String()
}

// RFC 9113, section 8.7: nobody has looked at these requests, so that even a POST may be sent again.
// An endpoint that is replaced ends its connections that way.
func TestARequestThatAnEndpointHasNotLookedAtIsSentAgain(t *testing.T) {
	const goaway, reset = 7, 3
	echo := says(t, " from the next", func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })
	for name, frames := range map[string][]byte{
		"GOAWAY":         h2frame(goaway, 0, 0, 0),
		"REFUSED_STREAM": append(h2frame(reset, 1, refusedStream), h2frame(goaway, 0, 1, 0)...),
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: turningAway(t, "hello", frames, echo)})
			if status, got := ask(t, browser(t, true), http.MethodPost, "http://"+r.address, "hello"); status != 200 || got != "hello from the next" {
				t.Errorf("%d %q, want the next endpoint's answer", status, got)
			}
		})
	}
}

// A streaming call may wait for an answer before it says more.
func TestACallThatIsTurnedAwayMidwayIsAnswered(t *testing.T) {
	frames := append(h2frame(3, 1, refusedStream), h2frame(7, 0, 1, 0)...)
	next := says(t, "", func(w http.ResponseWriter, r *http.Request) { _, _ = io.CopyN(w, r.Body, int64(len("hello"))) })
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: turningAway(t, "hello", frames, next)})
	body, more := io.Pipe()
	defer func() { _ = more.Close() }()
	go func() { _, _ = io.WriteString(more, "hello") }()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+r.address, body)
	if err != nil {
		t.Fatal(err)
	}
	c := browser(t, true)
	c.Timeout = time.Minute
	res, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	got, _ := io.ReadAll(res.Body)
	_ = res.Body.Close()
	if string(got) != "hello" {
		t.Errorf("it is answered with %d %q", res.StatusCode, got)
	}
}

// The gateway cannot send again what does not fit into memory, so the client is told that it may.
func TestALongBodyIsSentAgainByItsClient(t *testing.T) {
	long := strings.Repeat("0123456789", 3000) + "!" // it is turned away only when more has gone than is kept
	echo := says(t, "", func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })
	r := newRig(t, httpRoute, nil, &far{name: "a", endpoint: turningAway(t, "9!", h2frame(7, 0, 0, 0), echo)})
	c := browser(t, true)
	c.Timeout = time.Minute
	if status, got := ask(t, c, http.MethodPost, "http://"+r.address, long); status != 200 || got != long {
		t.Errorf("%d with %d bytes, want the whole body back", status, len(got))
	}
}
