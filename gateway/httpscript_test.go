package gateway_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// rawConn is one end of a connection on which a test writes HTTP/1 by hand.
type rawConn struct {
	*net.TCPConn
	r *bufio.Reader
}

func dialRaw(t *testing.T, address string) rawConn {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(httpTimeout))
	return rawConn{c.(*net.TCPConn), bufio.NewReader(c)}
}

// The ordinary exchange that precedes and follows the one under test.
const (
	ordinaryRequest  = "GET /ordinary HTTP/1.1\r\nHost: shop\r\n\r\n"
	ordinaryResponse = "HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\nordinary"
)

// positions are how many ordinary requests a connection has carried before the one under test.
var positions = map[string]int{"first": 0, "tenth": 9}

func (c rawConn) exchange(t *testing.T, request string) httpReply {
	t.Helper()
	if _, err := io.WriteString(c, request); err != nil {
		t.Fatal(err)
	}
	response, err := http.ReadResponse(c.r, nil)
	if err != nil {
		t.Fatalf("no response to %.60q: %v", request, err)
	}
	defer func() { _ = response.Body.Close() }()
	return replyOf(response)
}

func (c rawConn) ordinary(t *testing.T, n int) {
	t.Helper()
	for range n {
		if r := c.exchange(t, ordinaryRequest); r.status != http.StatusOK || r.body != "ordinary" {
			t.Fatalf("an ordinary request got status %d and the body %q", r.status, r.body)
		}
	}
}

// readRawHead reads up to and including the empty line.
func readRawHead(r *bufio.Reader) (string, error) {
	var head strings.Builder
	for {
		line, err := r.ReadString('\n')
		head.WriteString(line)
		if err != nil || line == "\r\n" || line == "\n" {
			return head.String(), err
		}
	}
}

// endToEnd splits a head into its lines, without the hop-by-hop ones. If Connection has the option needed, a last
// line says so, and the header of that name stays.
func endToEnd(head, needed string) []string {
	lines := strings.SplitAfter(head, "\n")
	var options []string
	for _, line := range lines {
		if value, found := strings.CutPrefix(strings.ToLower(line), "connection:"); found {
			options = append(options, strings.Fields(strings.ReplaceAll(value, ",", " "))...)
		}
	}
	lines = slices.DeleteFunc(lines, func(line string) bool {
		name, _, _ := strings.Cut(strings.ToLower(line), ":")
		return name == "connection" || name == "keep-alive" || name == "proxy-connection" || name != needed && slices.Contains(options, name)
	})
	if slices.Contains(options, needed) {
		lines = append(lines, "(Connection has "+needed+")")
	}
	return lines
}

type stepKind int

const (
	requestHead  stepKind = iota // from the client; it may arrive on any of the pod's connections
	responseHead                 // from the pod
	clientBytes
	podBytes
	unreadBytes // from the client; the pod does not read them
	clientShuts // its sending side; the pod then takes 300 ms for its next step
	podCloses   // and the client must see the end
)

// step is one thing that the client or the pod does. The next begins when it has arrived at the other end.
type step struct {
	kind stepKind
	text string
	// needs is an option of Connection that must arrive with a head, in lower case.
	needs string
	// pipelined is a request or body that the client writes together with the first step.
	pipelined bool
}

// script is a conversation between a client and a pod.
type script struct {
	steps []step
	// last says that the client's connection carries no further request.
	last bool
}

// scriptedPod answers ordinary requests itself, and lends the connection of any other to the test.
type scriptedPod struct {
	address string
	// requests is sent to by each connection's goroutine and never closed; unbuffered.
	requests chan lentConn
}

type lentConn struct {
	rawConn
	head string
	// done is closed by the test to give the connection back.
	done chan struct{}
}

func startScriptedPod(t *testing.T) scriptedPod {
	t.Helper()
	requests := make(chan lentConn)
	return scriptedPod{requests: requests, address: rawPod(t, func(c net.Conn) {
		for r := bufio.NewReader(c); ; {
			head, err := readRawHead(r)
			if err != nil {
				return
			}
			if strings.HasPrefix(head, "GET /ordinary ") {
				_, _ = io.WriteString(c, ordinaryResponse)
				continue
			}
			lent := lentConn{rawConn{c.(*net.TCPConn), r}, head, make(chan struct{})}
			select {
			case requests <- lent:
			case <-t.Context().Done():
				return
			}
			select {
			case <-lent.done:
			case <-t.Context().Done():
				return
			}
		}
	})}
}

// scriptRun is a script being played on one client connection.
type scriptRun struct {
	pod    scriptedPod
	client rawConn
	server lentConn // of the latest request
	writes sync.WaitGroup
}

// play runs the script after a number of ordinary requests, and returns what has arrived in each step.
func (s script) play(t *testing.T, pod scriptedPod, address string, before int) (arrived [][]string) {
	t.Helper()
	run := &scriptRun{pod: pod, client: dialRaw(t, address)}
	t.Cleanup(func() { _ = run.client.Close(); run.writes.Wait() })
	run.client.ordinary(t, before)
	for i, st := range s.steps {
		written := st.text
		for _, later := range s.steps {
			if i == 0 && later.pipelined {
				written += later.text
			}
		}
		got, err := run.take(st, written)
		if err != nil {
			t.Fatalf("step %d, %.80q: %v", i, st.text, err)
		}
		arrived = append(arrived, got)
	}
	if !s.last {
		run.giveBack()
		run.client.ordinary(t, 1)
	}
	return arrived
}

// send does not block, for the other end reads only afterwards. A write that fails shows there.
func (r *scriptRun) send(c rawConn, text string) {
	r.writes.Go(func() { _, _ = io.WriteString(c, text) })
}

func (r *scriptRun) take(st step, written string) (arrived []string, err error) {
	if st.pipelined {
		written = ""
	}
	switch st.kind {
	case requestHead:
		r.send(r.client, written)
		err = r.awaitRequest()
		return endToEnd(r.server.head, st.needs), err
	case responseHead:
		r.send(r.server.rawConn, written)
		head, err := readRawHead(r.client.r)
		return endToEnd(head, st.needs), err
	case clientBytes:
		r.send(r.client, written)
		return nil, expectBytes(r.server.r, st.text)
	case podBytes:
		r.send(r.server.rawConn, written)
		return nil, expectBytes(r.client.r, st.text)
	case unreadBytes:
		r.send(r.client, written)
	case clientShuts:
		err = r.client.CloseWrite()
		time.Sleep(300 * time.Millisecond)
	case podCloses:
		_ = r.server.Close()
		if rest, err := io.ReadAll(r.client.r); err != nil || len(rest) > 0 {
			return nil, errors.Join(fmt.Errorf("the client got %.80q instead of a clean end", rest), err)
		}
	}
	return nil, err
}

func (r *scriptRun) giveBack() {
	if r.server.done != nil {
		_ = r.server.SetDeadline(time.Time{})
		close(r.server.done)
		r.server = lentConn{}
	}
}

// awaitRequest waits until a request reaches the pod, or a gateway answers it instead.
func (r *scriptRun) awaitRequest() error {
	r.giveBack()
	deadline := time.Now().Add(httpTimeout)
	defer func() { _ = r.client.SetDeadline(deadline) }()
	for time.Now().Before(deadline) {
		select {
		case r.server = <-r.pod.requests:
			return r.server.SetDeadline(deadline)
		case <-time.After(50 * time.Millisecond):
		}
		_ = r.client.SetReadDeadline(time.Now().Add(time.Millisecond))
		if line, err := r.client.r.ReadString('\n'); line != "" || !errors.Is(err, os.ErrDeadlineExceeded) {
			return errors.Join(fmt.Errorf("the pod got nothing, and the client %q", line), err)
		}
	}
	return errors.New("the pod got nothing")
}

// expectBytes stops at the first read that differs, so that a shorter message does not wait for the deadline.
func expectBytes(r io.Reader, want string) error {
	buf := make([]byte, min(len(want), 64<<10))
	for at := 0; at < len(want); {
		n, err := r.Read(buf[:min(len(buf), len(want)-at)])
		if string(buf[:n]) != want[at:at+n] {
			return fmt.Errorf("from byte %d on %.80q has arrived, want %.80q", at, buf[:n], want[at:])
		}
		if at += n; err != nil && at < len(want) {
			return fmt.Errorf("after %d of %d bytes: %w", at, len(want), err)
		}
	}
	return nil
}
