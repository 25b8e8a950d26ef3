package affinity

import (
	"cmp"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

// AppCookies remembers the policies' cookie names that pods have been seen to set. The gateway no longer sets a plain cookie of such
// a name: its response could reach the browser just after the one to a login. The zero value is empty.
type AppCookies struct {
	names sync.Map // the set of each appCookie
}

type appCookie struct{ namespace, name string }

// Answer is a response to a request that has a session by cookie.
type Answer struct {
	Session Session
	Route   *table.Route
	// Method is the request's.
	Method string
	// Cluster has answered, from the pod with that ID. With 0 the session keeps the pod that it has there.
	Cluster federation.ClusterName
	Pod     uint32
	// Retried says that an earlier try has failed. That moves no session, because one failure may not last.
	Retried    bool
	AppCookies *AppCookies
}

// Changes returns the changes to a response's header that keep the session at its pod, or nil.
func (a *Answer) Changes(status int, h httprule.Header) *httprule.HeaderChanges {
	podCookies := values(h, "set-cookie")
	cookies := a.cookies(podCookies)
	if len(cookies) == 0 {
		return nil
	}
	changes := keepFromCaches(a.Method, status, h, len(podCookies) > 0)
	if changes == nil {
		return nil
	}
	for _, cookie := range cookies {
		changes.Add = append(changes.Add, httprule.Field{Name: "Set-Cookie", Value: cookie})
	}
	return changes
}

// isAppCookie says whether pods set a cookie with the policy's name, in this response or in an earlier one.
func (a *Answer) isAppCookie(podCookies []string) bool {
	key := appCookie{a.Route.Port.Service.Namespace, a.Session.jar.by.Cookie}
	_, known := a.AppCookies.names.Load(key)
	if !known && slices.ContainsFunc(podCookies, func(line string) bool {
		name, _, _ := strings.Cut(line, "=")
		return strings.TrimSpace(name) == key.name
	}) {
		a.AppCookies.names.Store(key, struct{}{})
		return true
	}
	return known
}

// setCookie returns the value of a Set-Cookie header.
func setCookie(name, text string, by federation.HTTPSession) string {
	return strings.Join(append([]string{name + "=" + text, "Path=/", "HttpOnly"}, by.CookieAttributes()...), "; ")
}

// cookies returns the Set-Cookie value of each cookie that the client lacks.
func (a *Answer) cookies(podCookies []string) (cookies []string) {
	j, next, appCookie := a.Session.jar, a.next(), a.isAppCookie(podCookies)
	// Cookies that the browser has left out stay as they are, unless this pod may have begun a new login. It leaves
	// out the Lax one too, except from a GET.
	keep := j.mayLack(a.Method) && (len(podCookies) == 0 || j.lax.key != 0)
	if lax := j.by; lax.SameSite == "Strict" && next != j.lax && (!keep || a.Method == http.MethodGet) {
		lax.SameSite = "Lax"
		cookies = append(cookies, setCookie(j.portCookie()+laxSuffix, next.format(portLen), lax))
	}
	if keep {
		return cookies
	}
	plain := j.plain()
	if !appCookie && (a.Session.New && len(j.named) == 0 || plain.key != 0 && plain != next.plain()) {
		cookies = append(cookies, setCookie(j.by.Cookie, next.format(plainLen), j.by))
	}
	plainIsEnough := j.ofPort().key == 0 && !appCookie && j.session() == value{key: next.key, pins: next.pins}
	if next != j.own && !plainIsEnough {
		cookies = append(cookies, setCookie(j.portCookie(), next.format(portLen), j.by))
	}
	return cookies
}

// next is what the port's cookie holds after the answer.
func (a *Answer) next() value {
	s := a.Session
	v := value{s.Key, s.pins, s.jar.ofPort().position}
	if s.jar.ofPort().key == 0 {
		v.position = uint8(len(s.jar.ports)) //nolint:gosec // at most maxCookies
	}
	if s.ByAddress || s.forwarded && a.Pod != 0 { // users behind one address must not count as one when their calls fail
		v.key = a.keyForCluster()
	}
	answered := pin{tag(v.key, a.Cluster), cmp.Or(a.Pod, s.Pod(a.Cluster))}
	switch pinned := s.Cluster(a.Route); {
	case a.Retried && s.Pod(a.Cluster) != 0:
	case pinned == a.Cluster:
		v.pins[0] = answered
	case pinned != "" && balance.SessionCluster(a.Route, s.Key, pinned) == pinned: // a detour
		v.pins[1] = answered
	default:
		v.pins = pins{answered, v.pins[0]}
	}
	return v
}

// keyForCluster draws a key with which the session stays in the cluster that its address has chosen, if that has a share.
func (a *Answer) keyForCluster() uint64 {
	const tries = 10_000 // the least share is a thousandth
	hasShare := slices.ContainsFunc(a.Route.Tiers, func(tier table.Tier) bool {
		return slices.ContainsFunc(tier.Targets, func(t table.Target) bool { return t.Cluster == a.Cluster && t.Share > 0 && !t.LastResort })
	})
	for try := 0; ; try++ {
		if key := keyFor(a.Session.jar.port, rand.Uint64()); !hasShare || try == tries || balance.SessionCluster(a.Route, key, a.Cluster) == a.Cluster {
			return key
		}
	}
}
