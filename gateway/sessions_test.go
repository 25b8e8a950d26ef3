package gateway_test

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// sessionPod names itself, sets a cookie of its own, and answers 503 to the path in refuses.
func sessionPod(t *testing.T, name string, refuses *atomic.Value) string {
	t.Helper()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Pod", name)
		w.Header().Add("Set-Cookie", "cart=1")
		if refuses != nil && refuses.Load() == name+r.URL.Path {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func sessionPods(t *testing.T, n int, refuses *atomic.Value) (pods []string) {
	t.Helper()
	for i := range n {
		pods = append(pods, sessionPod(t, "pod-"+strconv.Itoa(i), refuses))
	}
	return pods
}

// user sends a header of its own, and keeps the cookie "route".
type user struct{ name, cookie string }

func (u *user) visit(t *testing.T, c *httpClient, path string) (pod string) {
	t.Helper()
	reply := c.ask(t, http.MethodGet, path, http.Header{"X-User": {u.name}, "Cookie": {`broken"; cart=1; ` + u.cookie}})
	set := reply.header.Values("Set-Cookie")
	if reply.status != http.StatusOK || !slices.Contains(set, "cart=1") {
		t.Fatalf("%s: status %d with the cookies %q", u.name, reply.status, set)
	}
	if i := slices.IndexFunc(set, func(s string) bool { return strings.HasPrefix(s, "route=") }); i >= 0 {
		u.cookie, _, _ = strings.Cut(set[i], ";")
	}
	return reply.pod()
}

// visitAll has each user call through the clients in turn, which must all lead to one pod.
func visitAll(t *testing.T, users []user, clients ...*httpClient) (pods []string) {
	t.Helper()
	for i := range users {
		pods = append(pods, users[i].visit(t, clients[0], "/"))
		for _, c := range clients[1:] {
			if pod := users[i].visit(t, c, "/"); pod != pods[i] {
				t.Fatalf("user %d has gone to %s and to %s", i, pods[i], pod)
			}
		}
	}
	return pods
}

var sessionKeys = flag.Int("session-keys", 1000, "how many users a fifth pod is tried on")

func TestAFifthPodTakesItsShareOfHeadersAndNoCookie(t *testing.T) {
	t.Parallel()
	for by, most := range map[federation.HTTPSession]int{{Header: "x-user"}: 25, {Cookie: "route"}: 0} {
		pods, users := sessionPods(t, 5, nil), make([]user, *sessionKeys)
		for i := range users {
			users[i].name = strconv.Itoa(i)
		}
		s := throughPair.importsWithoutStalls(t, httpExport{pods: pods[:4], policy: federation.HTTPPolicy{Session: by}, degraded: byDefault})
		a, b := s.client(t, http1), s.secondGateway().client(t, h2c)
		before := visitAll(t, users, a, b)
		s.setPods(t, pods...)
		moved, counts := 0, map[string]int{}
		for i, pod := range visitAll(t, users, b, a) {
			if counts[before[i]]++; pod != before[i] {
				moved++
			}
		}
		if t.Logf("by %s, %d of %d users have moved from %v", by, moved, len(users), counts); 100*moved > most*len(users) || (moved == 0) != (most == 0) || len(counts) != 4 {
			t.Errorf("want at most %d %%", most)
		}
	}
}

func TestACookieSurvivesARetryAndFollowsALostPod(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		var refuses atomic.Value
		pods, u := sessionPods(t, 3, &refuses), new(user)
		s := at.importsWithoutStalls(t, httpExport{pods: pods, policy: federation.HTTPPolicy{Session: federation.HTTPSession{Cookie: "route"}}, degraded: byDefault})
		c := s.client(t, http1)
		own := u.visit(t, c, "/")
		refuses.Store(own + "/once")
		if other, again := u.visit(t, c, "/once"), u.visit(t, c, "/"); other == own || again != own {
			t.Errorf("the user has gone from %s to %s for a retry, and then to %s", own, other, again)
		}
		if got := podOfWebSocket(t, s.address, u.cookie); got != own {
			t.Errorf("its WebSocket has gone to %s, and not to %s", got, own)
		}
		index, _ := strconv.Atoi(strings.TrimPrefix(own, "pod-"))
		s.setPods(t, slices.Delete(slices.Clone(pods), index, index+1)...)
		next := u.visit(t, c, "/")
		if s.setPods(t, pods...); next == own || u.visit(t, c, "/") != next {
			t.Errorf("the user has not stayed with %s after the loss of %s", next, own)
		}
	})
}

// podOfWebSocket returns the pod that gets a WebSocket's handshake.
func podOfWebSocket(t *testing.T, address, cookie string) string {
	t.Helper()
	c, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: shop\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nCookie: "+cookie+"\r\n\r\n")
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	return res.Header.Get("Pod")
}

func TestSharesThatReturnMoveEachUserOnceWhateverItsCookieSays(t *testing.T) {
	t.Parallel()
	for _, by := range []federation.HTTPSession{{Header: "x-user"}, {Cookie: "route"}} {
		s := throughPair.importsWithoutStalls(t, httpExport{pods: []string{sessionPod(t, "home", nil)}, spare: []string{sessionPod(t, "standby", nil)},
			policy: federation.HTTPPolicy{Session: by}, degraded: byDefault})
		c, users, was := s.client(t, http1), make([]user, 200), []string(nil)
		for i := range users {
			users[i] = user{strconv.Itoa(i), fmt.Sprintf("route=%0*d", 28+i%8, i*7919)} // made up, and mostly malformed
		}
		for share := uint16(0); share <= 1000; share += 250 {
			s.consumer.publish(t, func(x *table.Table) {
				r := x.Routes[port]
				r.Tiers = []table.Tier{{Targets: []table.Target{{Cluster: "us-east", Weight: 1, Share: share}}}, {Targets: []table.Target{{Cluster: "us-west", Weight: 1, Share: 1000 - share}}}}
				x.Routes[port] = r
			})
			pods, home := visitAll(t, users, c, c), 0
			for i, pod := range pods {
				if pod == "home" {
					home++
				} else if was != nil && was[i] == "home" {
					t.Errorf("by %s, user %d has gone back at a share of %d", by, i, share)
				}
			}
			if was = pods; max(5*home-int(share), int(share)-5*home) > 200 || share%1000 == 0 && 5*home != int(share) {
				t.Errorf("by %s, %d of 200 users are home at a share of %d", by, home, share)
			}
		}
	}
}
