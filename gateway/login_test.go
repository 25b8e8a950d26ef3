package gateway_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
)

var routeCookie = federation.HTTPSession{Cookie: "route"}

func newSiteUsers(n int) (users []*siteUser) {
	for i := range n {
		users = append(users, newSiteUser())
		users[i].header.Set("X-User", strconv.Itoa(i))
	}
	return users
}

func TestSessionsLeaveASickPod(t *testing.T) {
	t.Parallel()
	for _, by := range []federation.HTTPSession{routeCookie, {Header: "x-user"}} {
		for _, n := range []int{1, 36} {
			t.Run(fmt.Sprint(by, ", users: ", n), func(t *testing.T) {
				t.Parallel()
				s, users := newLoginSite(t, siteConfig{session: by}), newSiteUsers(n)
				var sick *loginPod
				for i := range 72 {
					sick = s.get(t, users[i%n], "mail", "page").loginPod
				}
				sick.sick.Store(true)
				failed := 0
				for i := range 144 {
					if s.get(t, users[i%n], "mail", "page").status != http.StatusOK {
						failed++
					}
				}
				if t.Logf("%d of 144 calls have failed", failed); failed == 0 || failed > 20 {
					t.Error("want 1 to 20")
				}
			})
		}
	}
}

func TestACookieTakesThePlaceOfClientIP(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t, siteConfig{session: routeCookie, clientIP: true, local: true})
	keepsNone := &siteUser{header: http.Header{}}
	s.changeRoutes(t, func(r *table.Route) { r.HTTP.Session = federation.HTTPSession{} })
	own := s.get(t, keepsNone, "mail", "page").loginPod
	s.changeRoutes(t, func(r *table.Route) { r.HTTP.Session = routeCookie })
	users, pods := newSiteUsers(40), map[*loginPod]bool{}
	for i, u := range users {
		if got := s.get(t, keepsNone, "mail", "page").loginPod; got != own {
			t.Fatalf("a client without cookies has gone from %s to %s", own.name, got.name)
		}
		u.header.Set("X-Forwarded-For", "192.0.2."+strconv.Itoa(i))
		pods[s.get(t, u, "mail", "page").loginPod] = true
	}
	if len(pods) < 2 {
		t.Error("all users of an ingress have got one pod")
	}

	s.setHomeShare(t, 500)
	for range 20 {
		u := newSiteUser()
		if first, second := s.get(t, u, "mail", "page"), s.get(t, u, "mail", "page"); first.loginPod != second.loginPod {
			t.Fatalf("its address has led a user to %s, and its cookie to %s", first.name, second.name)
		}
	}

	s.setHomeShare(t, 1000)
	for _, p := range s.readyPods("mail", loginHome) {
		p.sick.Store(true)
	}
	served := func() (n int) {
		for _, u := range users {
			if linger(t.Context(), 5*time.Millisecond); s.get(t, u, "mail", "page").status == http.StatusOK {
				n++
			}
		}
		return n
	}
	if !withinRunTime(time.Minute, func() bool { return served() >= 38 }) {
		t.Fatal("the users stay in a cluster that fails them all")
	}
	if !withinRunTime(time.Minute, func() bool { users = newSiteUsers(40); return served() >= 36 }) {
		t.Error("new users begin in a cluster that fails them all")
	}
}

func TestAHeaderPicksTheBackendByTheWeights(t *testing.T) {
	t.Parallel()
	s, canary := newLoginSite(t, siteConfig{session: federation.HTTPSession{Header: "x-user"}}), 0
	for _, u := range newSiteUsers(200) {
		first, second := s.get(t, u, "web", "page"), s.get(t, u, "web", "page")
		if first.loginPod != second.loginPod {
			t.Fatalf("a user has gone from %s to %s", first.name, second.name)
		}
		if first.service == "v2" {
			canary++
		}
	}
	if canary < 10 || canary > 30 {
		t.Errorf("%d of 200 users have the backend with a tenth of the weight", canary)
	}
}

func TestTheCookieHasThePolicysAttributesAndFollowsTheFilters(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t, siteConfig{session: federation.HTTPSession{Cookie: "route", Secure: true, SameSite: "None", Partitioned: true}})
	for _, page := range []string{"page", "socket"} {
		set := s.get(t, newSiteUser(), "cart", page).gatewayCookies()
		if len(set) != 2 || slices.ContainsFunc(set, func(c string) bool {
			return !strings.HasSuffix(c, "; Path=/; HttpOnly; Secure; SameSite=None; Partitioned")
		}) {
			t.Errorf("the %s has the cookies %q", page, set)
		}
	}
	s.changeRoutes(t, func(r *table.Route) {
		if r.HTTPRules = slices.Clone(r.HTTPRules); len(r.HTTPRules) > 0 {
			r.HTTPRules[0].Filters.ResponseHeaders.Set = httprule.Fields{{Name: "Cache-Control", Value: "public"}}
		}
	})
	if set := s.get(t, newSiteUser(), "cart", "page").gatewayCookies(); len(set) > 0 {
		t.Errorf("a response that a filter has made public has the cookies %q", set)
	}
}

func TestAPodNeverGetsTheGatewaysValueForItsOwnCookie(t *testing.T) {
	t.Parallel()
	s, u := newLoginSite(t, siteConfig{session: federation.HTTPSession{Cookie: appCookie}}), newSiteUser()
	isPlain := func(line string) bool { return strings.HasPrefix(line, appCookie+"=") }
	if set := s.get(t, u, "mail", "page").gatewayCookies(); !slices.ContainsFunc(set, isPlain) {
		t.Fatalf("the first response has the cookies %q", set)
	}
	for _, at := range [][2]string{{"mail", "page"}, {"mail", "socket"}, {"cart", "page"}, {"mail", "login"}} {
		if got := s.get(t, u, at[0], at[1]).header.Values("Logged-In"); len(got) > 0 {
			t.Errorf("the pod of %s has got the gateway's cookie", at)
		}
	}
	s.turn.Add(1) // the gateway that has seen the login
	if set := s.get(t, newSiteUser(), "mail", "page").gatewayCookies(); len(set) != 1 || isPlain(set[0]) {
		t.Errorf("after a login, a new user gets the cookies %q", set)
	}
}

func TestHTTP2MaySplitTheCookies(t *testing.T) {
	t.Parallel()
	var pods []string
	for i := range 3 {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Pod", strconv.Itoa(i))
			w.Header()["Got"] = r.Header["Cookie"]
		}))
		s.Config.Protocols = new(http.Protocols)
		s.Config.Protocols.SetUnencryptedHTTP2(true)
		s.Start()
		t.Cleanup(s.Close)
		pods = append(pods, s.Listener.Addr().String())
	}
	c := throughPair.importsWithoutStalls(t, httpExport{pods: pods, policy: federation.HTTPPolicy{Session: routeCookie}, degraded: byDefault}).client(t, h2c)
	for range 6 {
		first, cookies := c.ask(t, http.MethodGet, "/", http.Header{}), []string{"a=1"}
		for _, line := range first.header.Values("Set-Cookie") {
			cookie, _, _ := strings.Cut(line, ";")
			cookies = append(cookies, cookie)
		}
		again := c.ask(t, http.MethodGet, "/", http.Header{"Cookie": append(cookies, "b=2")}) // each has a field of its own
		if len(cookies) != 3 || again.pod() != first.pod() || again.header.Get("Set-Cookie") != "" || again.header.Get("Got") != "a=1; "+cookies[2]+"; b=2" {
			t.Fatalf("pod %s has set %q, and they have led to %v", first.pod(), cookies, again.header)
		}
	}
}

func TestACookieLeadsNoCallPastAFence(t *testing.T) {
	t.Parallel()
	s, users := newLoginSite(t, siteConfig{session: routeCookie}), newSiteUsers(4)
	for _, want := range []federation.ClusterName{loginHome, standbyCluster} {
		s.changeRoutes(t, func(r *table.Route) { r.Fence = table.Fence{On: true, Active: want} }) // the shares stay with the home
		for i := range 4 * len(siteApps) {
			for _, page := range []string{"page", "socket"} {
				if got := s.get(t, users[i%4], siteApps[i/4], page); got.cluster != want {
					t.Fatalf("%s is active, and %s has answered", want, got.name)
				}
			}
		}
	}
}

func TestAWebSocketsLoginByNTLMKeepsItsConnection(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t, siteConfig{session: routeCookie})
	request := strings.Replace(handshake("/401"), "Host:", "Authorization: NTLM a\r\nHost:", 1)
	c, challenge := (&routedImport{httpImport: &httpImport{address: s.addresses["mail"][0]}}).sendRaw(t, request)
	challenge.wantStatus(t, http.StatusUnauthorized)
	c.exchange(t, handshake("/socket")).wantStatus(t, http.StatusSwitchingProtocols)
}

// Browsers may have stored only the plain cookie: a random key, a hash of key and cluster, and the pod's ID.
func TestThePlainCookieKeepsItsFormat(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t, siteConfig{session: routeCookie})
	cookieOf := func(key uint64, pod string) string {
		return fmt.Sprintf("route=%016x%08x%s", key, uint32(rendezvous.OfSession(key).Score(string(loginHome)))|1, pod)
	}
	for i := range uint64(12) {
		first := s.get(t, newSiteUser(), "mail", "page")
		set, _, _ := strings.Cut(first.gatewayCookies()[0], ";")
		key, _ := strconv.ParseUint(set[len("route="):][:16], 16, 64)
		pod := set[len(set)-8:]
		if set != cookieOf(key, pod) {
			t.Fatalf("the cookie is %s, want %s", set, cookieOf(key, pod))
		}
		old := newSiteUser()
		old.header.Set("Cookie", cookieOf(2*i+1, pod))
		if other := s.get(t, old, "cart", "page"); len(other.gatewayCookies()) != 1 {
			t.Errorf("another service has set %q", other.gatewayCookies())
		}
		if again := s.get(t, old, "mail", "page"); again.loginPod != first.loginPod || len(again.gatewayCookies()) > 0 {
			t.Errorf("the cookie of %s has led to %s, which has set %q", first.name, again.name, again.gatewayCookies())
		}
	}
}

func TestAPodThatStaysFrozenLosesItsUsers(t *testing.T) {
	t.Parallel()
	s, u := newLoginSite(t, siteConfig{session: routeCookie, local: true}), newSiteUser()
	frozen := s.get(t, u, "mail", "page").loginPod
	end := sync.OnceFunc(frozen.dropSYNs(t))
	defer end()
	began, substitute := time.Now(), s.get(t, u, "mail", "page")
	for a := substitute; len(a.gatewayCookies()) == 0; a = s.get(t, u, "mail", "page") {
		if a.loginPod != substitute.loginPod || time.Since(began) > time.Minute {
			t.Fatalf("after %s, a detour has led to %s and then to %s", time.Since(began), substitute.name, a.name)
		}
	}
	if took := time.Since(began); took < 5*time.Second {
		t.Errorf("the user has lost its pod after %s", took)
	}
	end()
	for range 10 {
		if got := s.get(t, u, "mail", "page"); got.loginPod != substitute.loginPod {
			t.Fatalf("the user has gone from %s to %s", substitute.name, got.name)
		}
	}
}

func TestARequestFromAnotherSiteKeepsTheUsersPod(t *testing.T) {
	t.Parallel()
	s := newLoginSite(t, siteConfig{session: federation.HTTPSession{Cookie: "route", SameSite: "Strict"}})
	// fromAnotherSite is a browser that sends the cookies of some Set-Cookie lines.
	fromAnotherSite := func(lines ...string) *siteUser {
		u := &siteUser{header: http.Header{"Sec-Fetch-Site": {"cross-site"}}}
		for _, line := range lines {
			cookie, _, _ := strings.Cut(line, ";")
			u.header.Add("Cookie", cookie)
		}
		return u
	}
	isStrict := func(line string) bool { return strings.HasSuffix(line, "SameSite=Strict") }
	for range 12 {
		first := s.get(t, newSiteUser(), "mail", "page")
		lax := slices.DeleteFunc(first.gatewayCookies(), isStrict)
		if len(lax) != 1 || !strings.HasSuffix(lax[0], "SameSite=Lax") {
			t.Fatalf("the first response has the cookies %q", first.gatewayCookies())
		}
		if a := s.get(t, fromAnotherSite(lax...), "mail", "login"); a.loginPod != first.loginPod || len(a.gatewayCookies()) > 0 {
			t.Errorf("a user of %s has followed a link to %s, which has set %q", first.name, a.name, a.gatewayCookies())
		}
	}
	if set := s.get(t, fromAnotherSite(), "mail", "page").gatewayCookies(); slices.ContainsFunc(set, isStrict) {
		t.Errorf("a request that may have left the cookies at home has got %q", set)
	}
	if set := s.get(t, fromAnotherSite(), "mail", "login").gatewayCookies(); len(set) != 3 {
		t.Errorf("a new login has got the cookies %q", set)
	}
}
