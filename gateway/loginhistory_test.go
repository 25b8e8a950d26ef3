package gateway_test

import (
	"context"
	"flag"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

var loginHistories = flag.Int("login-histories", 4, "how many histories of users with cookies are generated")

// history plays events on a site, and checks each answer against the property: in each cluster, a user changes pods for good only if
// its pod ends or its backend loses its weight, and it returns to the cluster that the table chooses.
type history struct {
	t     *testing.T
	site  *loginSite
	dice  *rand.Rand
	users []*historyUser
	// failing get an error from every pod. They alone may move. The second keeps no cookies.
	failing [2]*siteUser
	chosen  federation.ClusterName
	weights map[string]uint32
}

type historyUser struct {
	*siteUser
	pods map[placeOfUser]*loginPod
	// backends have answered /web, the latest last.
	backends []string
	login    *loginPod // nil before the login
}

type placeOfUser struct {
	service string
	cluster federation.ClusterName
}

var siteApps = []string{"cart", "mail", "web"}

func newHistory(t *testing.T, cfg siteConfig, seed uint64) *history {
	t.Helper()
	return &history{t: t, site: newLoginSite(t, cfg), dice: rand.New(rand.NewPCG(seed, 0)), failing: [2]*siteUser{newSiteUser(), {header: http.Header{}}},
		chosen: loginHome, weights: map[string]uint32{"v1": 9, "v2": 1}}
}

func anyOf[T any](h *history, all ...T) T { return all[h.dice.IntN(len(all))] }

// visit makes one request, checks its answer, and returns the pod.
func (h *history) visit(u *historyUser, app, page string) *loginPod {
	h.t.Helper()
	a := h.site.get(h.t, u.siteUser, app, page)
	if a.status != http.StatusOK && a.status != http.StatusSwitchingProtocols {
		h.t.Fatalf("%s has answered %s with %d", a.name, page, a.status)
	}
	if got := a.header.Values("Logged-In"); u.login != nil && (len(got) != 1 || got[0] == "never" || (got[0] == "here") != (a.loginPod == u.login)) {
		h.t.Fatalf("the user has logged in at %s, and %s knows its cookie as %q", u.login.name, a.name, got)
	}
	if a.cluster != h.chosen && !h.site.mayStall {
		h.t.Fatalf("a user has gone to %s", a.name)
	}
	if page == "login" {
		u.login = a.loginPod
	}
	if page == "static" {
		if set := a.gatewayCookies(); len(set) > 0 {
			h.t.Fatalf("a public response has the cookies %q", set)
		}
		return a.loginPod
	}
	if app == "web" {
		h.checkBackend(u, a.service)
	}
	at := placeOfUser{a.service, a.cluster}
	switch was := u.pods[at]; {
	case a.header.Get("Repeated") != "": // a retry avoids the pod whose answer has not come
	case a.ended.Load(), a.terminating.Load() && was != a.loginPod:
		h.t.Fatalf("%s is stopping, and has got a user", a.name)
	case was != nil && was != a.loginPod && !was.ended.Load():
		h.t.Fatalf("a user has gone from %s to %s", was.name, a.name)
	default:
		u.pods[at] = a.loginPod
	}
	return a.loginPod
}

// checkBackend lets a user leave a backend without weight, and return to its first.
func (h *history) checkBackend(u *historyUser, backend string) {
	h.t.Helper()
	if n := len(u.backends); n > 0 && u.backends[n-1] != backend && h.weights[u.backends[n-1]] > 0 && backend != u.backends[0] || h.weights[backend] == 0 {
		h.t.Fatalf("a user has gone from %v to %s, with the weights %v", u.backends, backend, h.weights)
	}
	u.backends = append(u.backends, backend)
}

// visitAll has each user call each application until a cluster answers. A busy machine may make a link look stalled.
func (h *history) visitAll(cluster federation.ClusterName) {
	h.t.Helper()
	for _, u := range h.users {
		for _, app := range siteApps {
			await(h.t, "an answer from "+string(cluster), func() bool { return h.visit(u, app, "page").cluster == cluster })
		}
	}
}

func (h *history) arrive(app, page string) {
	u := &historyUser{siteUser: newSiteUser(), pods: map[placeOfUser]*loginPod{}}
	h.users = append(h.users, u)
	h.visit(u, app, page)
}

func (h *history) scaleUp() {
	for _, service := range siteServices {
		h.site.addPods(h.t, service, anyOf(h, h.chosen, h.chosen, standbyCluster), 2)
	}
}

func (h *history) endPod() {
	service := anyOf(h, siteServices...)
	if pods := h.site.readyPods(service, h.chosen); len(pods) > 1 {
		anyOf(h, pods...).ended.Store(true)
		h.site.publishPods(h.t, service, h.chosen)
	}
}

// mailPod is the pod that one of the users has for /mail.
func (h *history) mailPod() *loginPod {
	for u := anyOf(h, h.users...); ; {
		if p := h.visit(u, "mail", "page"); p.cluster == h.chosen && u.pods[placeOfUser{"mail", h.chosen}] == p {
			return p
		}
	}
}

// terminatePod has a pod serve through a preStop hook, while users browse and new ones arrive.
func (h *history) terminatePod() {
	p := h.mailPod()
	h.site.addPods(h.t, "mail", h.chosen, 1)
	p.terminating.Store(true)
	h.site.publishPods(h.t, "mail", h.chosen)
	for _, page := range []string{"page", "socket", "login"} {
		h.arrive("mail", page)
		for _, u := range h.users {
			h.visit(u, "mail", page)
		}
	}
	p.ended.Store(true)
	h.site.publishPods(h.t, "mail", h.chosen)
}

// disturb gives a pod a fault that lasts for some time, while all users and a client without cookies keep calling. If the
// fault is over within wait, no user may have been sent to another pod.
func (h *history) disturb(fault podFault, lasts, wait time.Duration) {
	h.visitAll(h.chosen)
	p := h.mailPod()
	ctx, cancel := context.WithTimeout(h.t.Context(), lasts)
	defer cancel()
	var callers sync.WaitGroup
	var detours atomic.Int32
	began, end := time.Now(), fault(p, h.t)
	for i, u := range append(slices.Clone(h.users), &historyUser{siteUser: &siteUser{header: http.Header{}}}) {
		callers.Go(func() {
			for own := u.pods[placeOfUser{"mail", h.chosen}]; ctx.Err() == nil; linger(ctx, 50*time.Millisecond) {
				a := h.site.get(h.t, u.siteUser, "mail", []string{"page", "page", "socket"}[i%3])
				if own != nil && a.loginPod != own && (a.cluster == h.chosen || !h.site.mayStall) && a.header.Get("Repeated") == "" {
					detours.Add(1)
				}
			}
		})
	}
	<-ctx.Done()
	end()
	callers.Wait()
	if took := time.Since(began); took < wait && detours.Load() > 0 {
		h.t.Errorf("%d calls have not waited for %s, whose fault was over after %s", detours.Load(), p.name, took)
	}
}

// podFaults are the events in which a pod fails for less than the 5 s after which it would lose its users.
var podFaults = map[string]func(*history){
	"a pod pauses":              func(h *history) { h.disturb((*loginPod).pause, 2*time.Second, 4*time.Second) },
	"a few SYNs are dropped":    func(h *history) { h.disturb((*loginPod).dropSYNs, 200*time.Millisecond, 600*time.Millisecond) },
	"SYNs are dropped for long": func(h *history) { h.disturb((*loginPod).dropSYNs, 1500*time.Millisecond, 0) },
	"an accept queue is full":   func(h *history) { h.disturb((*loginPod).fillAcceptQueue, 1500*time.Millisecond, 0) },
}

func (h *history) failOneUser() {
	u, app, status := anyOf(h, h.failing[:]...), anyOf(h, siteApps...), anyOf(h, "500", "429")
	for range 15 {
		h.site.get(h.t, u, app, status)
		for _, other := range h.users {
			h.visit(other, app, "page")
		}
	}
}

func (h *history) stall() {
	if h.site.mayStall {
		h.site.stalled.Lock()
		defer h.site.stalled.Unlock()
		h.visitAll(standbyCluster)
	}
}

func (h *history) setWeights(v1, v2 uint32) {
	h.weights = map[string]uint32{"v1": v1, "v2": v2}
	h.site.setWeights(h.t, v1, v2)
}

func (h *history) moveShare() {
	if h.chosen == loginHome {
		h.chosen = standbyCluster
		h.site.setHomeShare(h.t, 0)
	} else {
		h.chosen = loginHome
		h.site.setHomeShare(h.t, 1000)
	}
}

func (h *history) events() map[string]func() {
	pages := []string{"page", "login", "socket", "static"}
	return map[string]func(){
		"users arrive, and pods are added": func() {
			for range 2 {
				h.arrive(anyOf(h, siteApps...), anyOf(h, pages...))
			}
			h.scaleUp()
		},
		"users browse": func() {
			for _, u := range h.users {
				h.visit(u, anyOf(h, siteApps...), anyOf(h, pages...))
			}
		},
		"a pod ends":       h.endPod,
		"a pod terminates": h.terminatePod,
		"a pod has a fault": func() {
			name := anyOf(h, slices.Sorted(maps.Keys(podFaults))...)
			h.t.Log(name)
			podFaults[name](h)
		},
		"one user fails":  h.failOneUser,
		"a link stalls":   h.stall,
		"the share moves": h.moveShare,
		"the weights change": func() {
			w := anyOf(h, [2]uint32{9, 1}, [2]uint32{1, 1}, [2]uint32{1, 9}, [2]uint32{0, 1})
			h.setWeights(w[0], w[1])
		},
	}
}

func TestPropertyAUserKeepsItsPod(t *testing.T) {
	t.Parallel()
	for seed := range uint64(*loginHistories) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			t.Parallel()
			local := seed%4 == 3
			h := newHistory(t, siteConfig{session: federation.HTTPSession{Cookie: []string{appCookie, "route"}[seed%2]}, clientIP: seed%3 == 2,
				local: local, mayStall: !local}, seed)
			events := h.events()
			names := slices.Repeat(slices.Sorted(maps.Keys(events)), 2)
			h.dice.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
			for _, name := range append(slices.Repeat([]string{"users arrive, and pods are added"}, 2), names...) {
				t.Log(name)
				events[name]()
				h.visitAll(h.chosen)
			}
		})
	}
}

// Each case is a short history of 12 users, which names the cause when the property breaks.
func TestAUserKeepsItsPodOnAnOrdinaryDay(t *testing.T) {
	t.Parallel()
	route := federation.HTTPSession{Cookie: "route"}
	for name, c := range map[string]struct {
		site siteConfig
		// Users call the apps, and begin with the page.
		apps  []string
		page  string
		event func(*history)
	}{
		"the application's own cookie": {siteConfig{session: federation.HTTPSession{Cookie: appCookie}}, []string{"mail"}, "login", (*history).scaleUp},
		"two services with one cookie": {siteConfig{session: route}, []string{"mail", "cart"}, "page", (*history).scaleUp},
		"one user fails everywhere": {siteConfig{session: route}, []string{"cart"}, "page", func(h *history) {
			for i := range 60 {
				h.site.get(h.t, h.failing[0], "cart", []string{"500", "429"}[i/30])
				for _, u := range h.users[i%3*4:][:4] {
					h.visit(u, "cart", "page")
				}
			}
		}},
		"a link stalls": {siteConfig{session: route, mayStall: true}, []string{"mail"}, "page", func(h *history) {
			h.site.stalled.Lock()
			defer h.site.stalled.Unlock()
			for _, u := range h.users {
				h.visit(u, "mail", "page")
			}
		}},
		"weighted backends":           {siteConfig{session: route}, []string{"web"}, "page", func(h *history) { h.setWeights(1, 9) }},
		"a policy for the parent":     {siteConfig{session: route, parentOnly: true}, []string{"web"}, "socket", (*history).scaleUp},
		"a WebSocket first":           {siteConfig{session: route}, []string{"mail"}, "socket", (*history).scaleUp},
		"a local WebSocket first":     {siteConfig{session: route, local: true}, []string{"mail"}, "socket", (*history).scaleUp},
		"a WebSocket, with ClientIP":  {siteConfig{session: route, clientIP: true}, []string{"mail"}, "socket", (*history).scaleUp},
		"a pod terminates":            {siteConfig{session: route}, []string{"mail"}, "page", (*history).terminatePod},
		"a pod pauses":                {siteConfig{session: route}, []string{"mail"}, "page", podFaults["a pod pauses"]},
		"a few SYNs are dropped":      {siteConfig{session: route, mayStall: true}, []string{"mail"}, "page", podFaults["a few SYNs are dropped"]},
		"SYNs are dropped for long":   {siteConfig{session: route, local: true}, []string{"mail"}, "page", podFaults["SYNs are dropped for long"]},
		"an accept queue is full":     {siteConfig{session: route}, []string{"mail"}, "page", podFaults["an accept queue is full"]},
		"a public answer comes first": {siteConfig{session: route}, []string{"mail"}, "static", (*history).scaleUp},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHistory(t, c.site, 1)
			for range 12 {
				h.arrive(c.apps[0], c.page)
				for _, app := range c.apps[1:] {
					h.visit(h.users[len(h.users)-1], app, "page")
				}
			}
			c.event(h)
			for _, app := range slices.Repeat(c.apps, 2) {
				for _, u := range h.users {
					await(t, "an answer from home", func() bool { return h.visit(u, app, "page").cluster == loginHome })
				}
			}
		})
	}
}
