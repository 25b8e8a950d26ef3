package egress

import (
	"bufio"
	"io"
	"maps"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// asksAgain asks on one connection until somebody else answers; each request has to succeed.
func asksAgain(t *testing.T, c *http.Client, address, who string) {
	t.Helper()
	eventually(t, "answer of "+who, func() bool {
		status, got := ask(t, c, http.MethodPost, "http://"+address, "x")
		if status != http.StatusOK {
			t.Fatalf("%d %q", status, got)
		}
		return got == who
	})
}

// One of a cluster's pods fails its readiness probe, and lives on.
func TestRequestsDoNotStayWithAnEndpointForTheLifeOfTheirClient(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		a := &far{name: "a", dedicated: true, endpoint: says(t, "first", nil)}
		r := newRig(t, table.Route{AppProtocol: "http", Rule: soonRenewed}, nil, a)
		asksAgain(t, c, r.address, "first")
		second := says(t, "second", nil)
		a.mu.Lock()
		a.endpoint = second
		a.mu.Unlock()
		asksAgain(t, c, r.address, "second")
		a.set(1) // whoever gets no new connection keeps the latest one
		before := a.opened()
		eventually(t, "refused renewal", func() bool {
			if status, got := ask(t, c, http.MethodPost, "http://"+r.address, "x"); status != http.StatusOK || got != "second" {
				t.Fatalf("%d %q", status, got)
			}
			return a.opened() > before
		})
	})
}

func TestRequestsLeaveAnEndpointOfOursWithItsReadiness(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		first, second := says(t, "first", nil), says(t, "second", nil)
		r := newRig(t, httpRoute, []string{first})
		asksAgain(t, c, r.address, "first")
		tbl := *r.table.Load()
		tbl.Served = maps.Clone(tbl.Served)
		tbl.Served[checkout] = table.Served{Port: checkout, Endpoints: []string{second}}
		r.table.Store(&tbl)
		if _, got := ask(t, c, http.MethodPost, "http://"+r.address, "x"); got != "second" {
			t.Errorf("the next request is at the %s endpoint", got)
		}
	})
}

// A service is at its limit: those that it serves do not lose it when their connection is to be renewed.
func TestARefusedRenewalLeavesAClientWhereItIs(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		a := &far{name: "a", dedicated: true, endpoint: says(t, "a", nil)}
		r := newRig(t, table.Route{AppProtocol: "http", Rule: soonRenewed}, nil, a)
		ask(t, c, http.MethodGet, "http://"+r.address, "")
		a.set(tunnel.Overloaded)
		before := a.opened()
		eventually(t, "renewal", func() bool {
			if status, got := ask(t, c, http.MethodGet, "http://"+r.address, ""); status != http.StatusOK {
				t.Fatalf("%d %q, and the old connection works", status, got)
			}
			return a.opened() > before
		})
	})
}

func TestAClientThatIsQuietHoldsOneConnection(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		a := &far{name: "a", dedicated: true, endpoint: says(t, "a", nil)}
		r := newRig(t, table.Route{AppProtocol: "http", Rule: soonRenewed}, nil, a)
		asksAgain(t, c, r.address, "a")
		before := a.opened()
		eventually(t, "renewal", func() bool {
			asksAgain(t, c, r.address, "a")
			return a.opened() > before
		})
		eventually(t, "end of the old connection", func() bool { return a.streams() == 1 })
	})
}

// All endpoints of ours fail their readiness probe, and serve on. No request is sent twice.
func TestARenewalInVainIsNoRetry(t *testing.T) {
	bothVersions(t, func(t *testing.T, c *http.Client) {
		r := newRig(t, table.Route{AppProtocol: "http", Rule: noRetries}, []string{})
		r.serve(table.Served{Endpoints: []string{behindProxyProtocol(t, says(t, "ours", nil))}, ProxyProtocol: true})
		ask(t, c, http.MethodGet, "http://"+r.address, "")
		r.serve(table.Served{ProxyProtocol: true})
		for range 3 {
			if status, got := ask(t, c, http.MethodGet, "http://"+r.address, ""); status != http.StatusOK {
				t.Errorf("%d %q, want an answer on the old connection", status, got)
			}
		}
	})
}

// hangsUpLater is an endpoint that closes a connection when a second request comes on it: as one does whose
// patience ends while that is on its way.
func hangsUpLater(t *testing.T, name string) string {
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
				in := bufio.NewReader(c)
				if r, err := http.ReadRequest(in); err == nil {
					_, _ = io.Copy(io.Discard, r.Body)
					_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n"+name)
					if r, err = http.ReadRequest(in); err == nil {
						_, _ = io.Copy(io.Discard, r.Body)
					}
				}
			}()
		}
	}()
	return l.Addr().String()
}

func TestAnEndpointThatHangsUpOnARestedConnectionIsAskedAgain(t *testing.T) {
	a, b := &far{name: "a", endpoint: hangsUpLater(t, "a")}, &far{name: "b", endpoint: says(t, "b", nil)}
	r := newRig(t, httpRoute, nil, a, b)
	c := browser(t, false)
	for range 5 {
		if status, got := ask(t, c, http.MethodGet, "http://"+r.address, ""); status != http.StatusOK || got != "a" {
			t.Errorf("%d %q, want a's answer", status, got)
		}
	}
	if got := r.egress.deps.Recorder.Calls().Calls(func(federation.ServicePort) time.Duration { return 0 })[checkout]; got.Failed != 0 {
		t.Errorf("%+v", got)
	}
}

func TestWhatCannotBeSentAgainTakesNoRestedConnection(t *testing.T) {
	a := &far{name: "a", dedicated: true, endpoint: hangsUpLater(t, "a")}
	r := newRig(t, table.Route{AppProtocol: "http", Rule: neverRested}, nil, a)
	c := browser(t, false)
	for range 5 {
		if status, got := ask(t, c, http.MethodPost, "http://"+r.address, "x"); status != http.StatusOK || got != "a" {
			t.Errorf("%d %q, want a's answer", status, got)
		}
	}
}

// serve replaces what our own cluster has of the service.
func (r *rig) serve(s table.Served) {
	tbl := *r.table.Load()
	tbl.Served = map[federation.ServicePort]table.Served{checkout: s}
	r.table.Store(&tbl)
}

// behindProxyProtocol is an endpoint that reads a PROXY header for IPv4, and passes the rest on to next.
func behindProxyProtocol(t *testing.T, next string) string {
	t.Helper()
	l := listen(t)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = io.CopyN(io.Discard, c, 28)
			if to, err := net.Dial("tcp", next); err == nil {
				go func() { _, _ = io.Copy(to, c); _ = to.Close() }()
				go func(c net.Conn) { _, _ = io.Copy(c, to); _ = c.Close() }(c)
			}
		}
	}()
	return l.Addr().String()
}
