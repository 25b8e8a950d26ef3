package gateway_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// replyingPod sends the same bytes after the head of each request, and closes the connection.
func replyingPod(t *testing.T, reply string) string {
	return rawPod(t, func(c net.Conn) {
		if _, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			_, _ = io.WriteString(c, reply) // the client tells of a failure
		}
		_ = c.Close()
	})
}

// call makes one request, whose response may break off.
func (s *httpImport) call(t *testing.T, method string) {
	t.Helper()
	request, _ := http.NewRequestWithContext(t.Context(), method, "http://"+s.address+"/hang", nil) // the address is valid
	if response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request); err == nil {
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()
	}
}

func TestAFailureIsReportedWithItsKindAndPort(t *testing.T) {
	t.Parallel()
	type row struct {
		reply string
		kind  table.ErrorKind
		own   uint32
	}
	together(t, map[string]row{
		"a TLS alert":        {"\x15\x03\x03\x00\x02\x02\x16", table.ErrorNotHTTP, 1},
		"another protocol":   {"-ERR unknown command\r\n\r\n", table.ErrorNotHTTP, 1},
		"no answer":          {"", table.ErrorReset, 1},
		"half of a head":     {"HTTP/1.1 2", table.ErrorReset, 1},
		"half of a body":     {"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf", table.ErrorBrokenOff, 0},
		"half of a stream":   {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n", table.ErrorBrokenOff, 0},
		"the pod's own 502s": {"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n", table.ErrorStatus, 0},
	}, func(t *testing.T, c row) {
		eachPlacement(t, func(t *testing.T, at placement) {
			pod := replyingPod(t, c.reply)
			s := at.importsWithoutStalls(t, httpExport{pods: []string{pod}})
			s.call(t, http.MethodPost)
			s.awaitSplit(t, "a call that the pod has failed", func(s table.Split) bool { return s.Calls[table.SourcePod] == 1 })
			var statuses table.StatusCounts
			if c.kind == table.ErrorStatus {
				statuses.Add(http.StatusBadGateway, 1)
			}
			if got := s.reported(port).Outcomes; got.Calls[c.kind] != 1 || got.Own5xx != c.own || got.Statuses != statuses || got.PodPort != netip.MustParseAddrPort(pod).Port() {
				t.Errorf("the pod is at %s; got %+v", pod, got)
			}
		})
	})
}

func TestARefusedDialIsReportedWithItsPort(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		inParallel(t, []string{"http", "tcp"}, func(t *testing.T, appProtocol string) {
			pod := testport.Reserve(t)
			s := at.importsWithoutStalls(t, httpExport{pods: []string{pod}, appProtocol: appProtocol})
			s.call(t, http.MethodGet)
			s.awaitSplit(t, "a call that the pod has failed", func(s table.Split) bool { return s.Calls[table.SourcePod] == 1 })
			if got := s.reported(port).Outcomes; got.Calls[table.ErrorRefused] != 1 || got.PodPort != netip.MustParseAddrPort(pod).Port() {
				t.Errorf("the pod is at %s; got %+v", pod, got)
			}
		})
	})
}

func TestAStatusIsReportedAsThePodHasSentIt(t *testing.T) {
	t.Parallel()
	type row struct {
		head string
		want table.Status
	}
	together(t, map[string]row{
		"401": {"401 Unauthorized", 401}, "302": {"302 Found", 302}, "a rare one": {"418 Teapot", table.StatusOther4xx}, "501": {"501 No", 501}, "304": {"304 Same", 0},
		"Unauthenticated": {"200 OK\r\ngrpc-status: 16", 16}, "Unavailable": {"200 OK\r\ngrpc-status: 14", 14}, "OK": {"200 OK\r\ngrpc-status: 0", 0},
	}, func(t *testing.T, c row) {
		s := ownCluster.importsWithoutStalls(t, httpExport{pods: []string{replyingPod(t, "HTTP/1.1 "+c.head+"\r\nContent-Length: 0\r\n\r\n")}})
		s.call(t, http.MethodPost)
		await(t, "a counted call", func() bool { return s.reported(port).Count == 1 })
		var want table.StatusCounts
		if want.Add(c.want, 1); s.reported(port).Outcomes.Statuses != want {
			t.Errorf("got %v, want %v", s.reported(port).Outcomes.Statuses, want)
		}
	})
}

func TestATimeoutThatNoPodCouldMeetIsNotTheLinksFault(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		const timeout = 50 * time.Millisecond
		s := at.importsWithoutStalls(t, httpExport{pods: []string{actingPod(t)}, policy: federation.HTTPPolicy{Timeout: timeout}})
		await(t, "a call that the timeout has ended", func() bool { // on a busy machine a gateway may be too late for it
			s.call(t, http.MethodGet)
			got := s.reported(port)
			return got.Split.Calls[table.SourceRule] > 0 && got.Outcomes.Calls[table.ErrorPolicyTimeout] > 0 && got.Outcomes.Timeout == timeout
		})
	})
}
