package affinity

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

// twoOfATier is a route whose clusters are equally good.
func twoOfATier(east uint16) *table.Route {
	return &table.Route{HTTP: federation.HTTPPolicy{Session: federation.HTTPSession{Cookie: "route"}},
		Tiers: []table.Tier{{Targets: []table.Target{{Cluster: "east", Share: east}, {Cluster: "west", Share: 1000 - east}}}}}
}

func requestWith(cookies string) (*http1.Head, error) {
	return http1.ParseRequest("GET / HTTP/1.1\r\nHost: shop\r\nCookie: " + cookies + "\r\n\r\n")
}

// respond returns a response's head as the client gets it.
func respond(t *testing.T, a Answer, head string) *http1.Head {
	t.Helper()
	h, err := http1.ParseResponse("HTTP/1.1 "+strings.ReplaceAll(head, "|", "\r\n")+"\r\n\r\n", a.Method)
	if err != nil {
		t.Fatal(err)
	}
	a.AppCookies = new(AppCookies)
	if changes := a.Changes(h.Status, h); changes != nil {
		return h.Edit(changes)
	}
	return h
}

func sessionWith(t *testing.T, r *table.Route, cookies string) Session {
	t.Helper()
	h, err := requestWith(cookies)
	if err != nil {
		t.Fatal(err)
	}
	return Of(r, h, netip.Addr{})
}

func TestNoSharedCacheMayStoreTheCookie(t *testing.T) {
	t.Parallel()
	const noCookie = "no cookie"
	for exchange, want := range map[string]string{
		"GET 200 OK": "private",
		"GET 200 OK|Last-Modified: Mon, 01 Jan 2001 00:00:00 GMT":                 "private",
		"GET 200 OK|Expires: Mon, 01 Jan 2001 00:00:00 GMT":                       "private",
		"GET 200 OK|Expires: Thu, 01 Jan 2201 00:00:00 GMT":                       noCookie,
		"GET 200 OK|Cache-Control: no-cache|Cache-Control: max-age=0":             "private, no-cache, max-age=0",
		`GET 200 OK|Cache-Control: private="a, public"`:                           "private",
		"GET 200 OK|Cache-Control: max-age=60, private":                           "max-age=60, private",
		"GET 200 OK|Cache-Control: no-store":                                      "no-store",
		"GET 200 OK|cache-control: immutable,PUBLIC":                              noCookie,
		"GET 200 OK|Cache-Control: max-age=60":                                    noCookie,
		"HEAD 200 OK|Cache-Control: max-age=0, s-maxage=10":                       noCookie,
		"GET 200 OK|Surrogate-Control: max-age=60":                                noCookie,
		"GET 200 OK|Surrogate-Control: max-age=60|Cache-Control: no-store":        "no-store|no-store",
		`GET 200 OK|Surrogate-Control: content="ESI/1.0"`:                         `private|no-store, content="ESI/1.0"`,
		"GET 200 OK|CDN-Cache-Control: no-store":                                  "private|no-store",
		"GET 200 OK|Cloudflare-CDN-Cache-Control: max-age=60":                     noCookie,
		"GET 200 OK|X-Accel-Expires: 0":                                           "private|0",
		"GET 200 OK|X-Accel-Expires: 60":                                          noCookie,
		"GET 200 OK|X-Accel-Expires: 60|Set-Cookie: a=1":                          "private|0",
		"GET 304 Not Modified":                                                    noCookie,
		"GET 200 OK|Cache-Control: public, s-maxage=9, max-age=5|Set-Cookie: a=1": "private, max-age=5",
		"POST 200 OK":                       "",
		"POST 200 OK|Cache-Control: public": "private",
		"GET 101 Switching Protocols":       "",
	} {
		method, head, _ := strings.Cut(exchange, " ")
		r := twoOfATier(500)
		h := respond(t, Answer{Session: sessionWith(t, r, ""), Route: r, Method: method, Cluster: "east", Pod: 1}, head)
		got := strings.Join(slices.Concat(values(h, "cache-control"), values(h, "surrogate-control"), values(h, "cdn-cache-control"), values(h, "x-accel-expires")), "|")
		if !strings.Contains(h.Raw, "Set-Cookie: route") {
			if got = noCookie; h.Raw != "HTTP/1.1 "+strings.ReplaceAll(head, "|", "\r\n")+"\r\n\r\n" {
				t.Errorf("%s has become %q", exchange, h.Raw)
			}
		}
		if got != want {
			t.Errorf("%s: %q, want %q", exchange, got, want)
		}
	}
}

func TestOnlyTheTableMovesASessionWithinATier(t *testing.T) {
	t.Parallel()
	jar := map[string]string{}
	session := func(r *table.Route) Session {
		line := ""
		for name, value := range jar {
			line += name + "=" + value + "; "
		}
		return sessionWith(t, r, line)
	}
	for i, step := range []struct {
		eastShare uint16
		answer    Answer
		// The session afterwards.
		pinned     federation.ClusterName
		east, west uint32
	}{
		{500, Answer{Cluster: "east", Pod: 1}, "east", 1, 0},
		{500, Answer{Cluster: "east", Pod: 3, Retried: true}, "east", 1, 0},
		{500, Answer{Cluster: "west", Pod: 5, Retried: true}, "east", 1, 5},
		{1, Answer{Cluster: "west", Pod: 7}, "east", 1, 7},
		{500, Answer{Cluster: "east"}, "east", 1, 7},
		{0, Answer{Cluster: "west", Pod: 7}, "west", 1, 7},
		{999, Answer{Cluster: "west", Pod: 9}, "west", 1, 9},
	} {
		a, r := step.answer, twoOfATier(step.eastShare)
		a.Session, a.Route, a.Method = session(r), r, http.MethodGet
		for line := range respond(t, a, "200 OK").Values("set-cookie") {
			c, err := http.ParseSetCookie(line)
			if err != nil {
				t.Fatal(err)
			}
			jar[c.Name] = c.Value
		}
		if s := session(r); s.Cluster(r) != step.pinned || s.Pod("east") != step.east || s.Pod("west") != step.west {
			t.Fatalf("step %d: pinned to %s, with the pods %d and %d", i, s.Cluster(r), s.Pod("east"), s.Pod("west"))
		}
		if parse(jar["route"], plainLen) != session(r).jar.own.plain() {
			t.Fatalf("step %d: the cookies disagree: %v", i, jar)
		}
	}
}

// cookiesAfter returns the cookies that a user has after a first request with a header.
func cookiesAfter(t *testing.T, r *table.Route, header string, pod uint32) (before Session, cookies string) {
	t.Helper()
	h, err := requestWith("a=1\r\n" + header)
	if err != nil {
		t.Fatal(err)
	}
	before = Of(r, h, netip.Addr{})
	for _, line := range values(respond(t, Answer{Session: before, Route: r, Method: http.MethodGet, Cluster: "east", Pod: pod}, "200 OK"), "set-cookie") {
		cookie, _, _ := strings.Cut(line, ";")
		cookies += cookie + "; "
	}
	return before, cookies
}

func TestTheNewerOfTwoCookiesWithOneNameCounts(t *testing.T) {
	t.Parallel()
	r := twoOfATier(500)
	_, older := cookiesAfter(t, r, "Accept: */*", 1)
	_, newer := cookiesAfter(t, r, "Accept: */*", 3)
	if s := sessionWith(t, r, older+newer); s.Pod("east") != 3 || s.jar.plain() != s.jar.own.plain() {
		t.Errorf("%q are read as %+v", older+newer, s)
	}
}

func TestUsersOfOneForwardedAddressBeginAlikeAndGetTheirOwnKeys(t *testing.T) {
	t.Parallel()
	r := twoOfATier(500)
	r.Affinity = true
	a, ofA := cookiesAfter(t, r, "X-Forwarded-For: 192.0.2.1, 198.51.100.1", 1)
	b, ofB := cookiesAfter(t, r, "X-Forwarded-For: 192.0.2.1, 198.51.100.2", 1)
	if a.PodKey() == 0 || a.PodKey() != b.PodKey() {
		t.Errorf("through two proxies, one address has the keys %d and %d", a.PodKey(), b.PodKey())
	}
	if a, b = sessionWith(t, r, ofA), sessionWith(t, r, ofB); a.Key == b.Key || a.Pod("east") != 1 {
		t.Errorf("the users have the cookies %q and %q", ofA, ofB)
	}
}

// Whatever a request has, it gets a session, and no cookie that is not the gateway's is hidden or replaced.
func FuzzCookies(f *testing.F) {
	for _, seed := range []string{"", `broken"; a=1`, "route=", "route=abc; route=def", "route=5D41402ABC4B2A76B9719D911017C592", "-12345678=1;route-12345678=" + strings.Repeat("1", 50)} {
		f.Add(seed)
	}
	r := twoOfATier(500)
	ours := "route=" + value{key: keyFor(idOf(r.Port), 1<<40)}.format(plainLen)
	f.Fuzz(func(t *testing.T, cookies string) {
		h, err := requestWith(cookies)
		if err != nil || strings.ContainsAny(cookies, "\r\n") {
			return
		}
		s := Of(r, h, netip.Addr{})
		set := respond(t, Answer{Session: s, Route: r, Method: http.MethodGet, Cluster: "east", Pod: 1}, "200 OK").Raw
		if s.Key == 0 || s.Hide(h) != nil || len(s.jar.named) > 0 && strings.Contains(set, "route=") {
			t.Fatalf("the session %+v has the response %q", s, set)
		}
		both, _ := requestWith(ours + ";" + cookies)
		if got := both.Edit(Of(r, both, netip.Addr{}).Hide(both)).Get("cookie"); strings.TrimSpace(got) != strings.TrimSpace(cookies) {
			t.Fatalf("the pod gets %q", got)
		}
	})
}

func TestAPostFromAnotherSiteReplacesCookiesOnlyWithALogin(t *testing.T) {
	t.Parallel()
	h, err := http1.ParseRequest("POST / HTTP/1.1\r\nHost: shop\r\nSec-Fetch-Site: cross-site\r\n\r\n")
	if err != nil {
		t.Fatal(err)
	}
	for sameSite, want := range map[string][2]int{"Strict": {0, 3}, "Lax": {0, 2}, "": {0, 2}, "None": {2, 2}} {
		r := twoOfATier(500)
		r.HTTP.Session.SameSite = sameSite
		for i, head := range []string{"302 Found", "302 Found|Set-Cookie: login=1"} {
			got := respond(t, Answer{Session: Of(r, h, netip.Addr{}), Route: r, Method: http.MethodPost, Cluster: "east", Pod: 1}, head)
			if n := strings.Count(got.Raw, "Set-Cookie: route"); n != want[i] {
				t.Errorf("SameSite=%s, %s: %d cookies, want %d", sameSite, head, n, want[i])
			}
		}
	}
}
