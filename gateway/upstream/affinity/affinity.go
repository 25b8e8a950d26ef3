// Package affinity reads a user's session from a request, and writes its cookies.
//
// A session only states a preference among the targets that its request could get anyway, so a forged one gains nothing.
// The package leaves the choice of a cluster to balance, and that of a pod to picker. Any goroutine may call it.
//
// Gateways of all clusters and releases must agree on the hash of a header and on the cookies; see cookie.go.
//
// Invariants:
//  1. A cookie is only replaced by a request to the port that it was set for. One of the application is never replaced.
//  2. A session keeps its cluster and its pod there while the routing table chooses that cluster, whichever one answers meanwhile.
//  3. A response that gets a cookie is one that no shared cache may store.
//  4. A request from another site, which may have come without the cookies, replaces them only if its pod sets one too.
package affinity

import (
	"math/rand/v2"
	"net/netip"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
)

// maxValue is the length of the longest header that counts as a key.
const maxValue = 1 << 10

// Session is one user's at one port. The zero value is none.
type Session struct {
	Key uint64
	// New says that the request has brought no cookie.
	New bool
	// ByAddress says that the client's address chooses the cluster and the pod, as ClientIP affinity does. A client that keeps no
	// cookies looks like a new user with each request.
	ByAddress bool

	// anyPod leaves the pod to the load and the zone.
	anyPod bool
	// forwarded says that the key is made of the address in X-Forwarded-For, which other users may share.
	forwarded bool
	pins      pins
	jar       *jar // nil for a session by header
}

// Of returns the session of a request to a route. One without a cookie begins a new session, and one without its header has none.
func Of(r *table.Route, h httprule.Header, client netip.Addr) Session {
	s := find(r.HTTP.Session, r.Port, h)
	if s.Key != 0 || s.jar == nil {
		return s
	}
	seed := rand.Uint64()
	switch s.New = true; {
	case !r.Affinity:
		s.anyPod = true
	case forwardedFor(h) != 0: // by the client's address, all users of an ingress would get one pod
		s.forwarded, seed = true, forwardedFor(h)
	default:
		s.ByAddress, s.anyPod, seed = true, true, rendezvous.Client{Addr: client}.Score("session")
	}
	s.Key = keyFor(s.jar.port, seed)
	return s
}

// OfWebSocket is Of for a handshake. Its key always decides the pod, because a peer names the pod that has accepted a
// connection only if it is given a key, or the Service has affinity.
func OfWebSocket(r *table.Route, h httprule.Header, client netip.Addr) Session {
	s := Of(r, h, client)
	s.anyPod = s.ByAddress
	return s
}

// OfUnread is Of for the first bytes of a connection that is carried unread. It begins no session.
func OfUnread(r *table.Route, first []byte) Session {
	if !r.HasSessions() || http1.HeadLen(first, 0) == 0 {
		return Session{}
	}
	h, err := http1.ParseRequest(string(first[:http1.HeadLen(first, 0)]))
	if err != nil {
		return Session{}
	}
	return find(r.HTTP.Session, r.Port, h)
}

// find returns the session that a request has. Its Key is 0 if there is none.
func find(by federation.HTTPSession, port federation.ServicePort, h httprule.Header) Session {
	switch {
	case by.Header != "":
		return Session{Key: headerKey(h, by.Header)}
	case by.Cookie == "":
		return Session{}
	}
	j := readJar(by, port, h)
	v := j.session()
	return Session{Key: v.key, pins: v.pins, jar: j}
}

// headerKey is the hash of a header's first value; 0 if that is missing, empty or too long.
func headerKey(h httprule.Header, header string) uint64 {
	for name, value, next := h.Field(0); next != 0; name, value, next = h.Field(next) {
		if strings.EqualFold(name, header) {
			return hashKey(value)
		}
	}
	return 0
}

// forwardedFor is the hash of the first address in X-Forwarded-For, or 0. The others are those of proxies, and may vary.
func forwardedFor(h httprule.Header) uint64 {
	first, _, _ := strings.Cut(strings.Join(values(h, "x-forwarded-for"), ","), ",")
	return hashKey(strings.TrimSpace(first))
}

func hashKey(value string) uint64 {
	if value == "" || len(value) > maxValue {
		return 0
	}
	return xxhash.Sum64String(value) | 1
}

// tag stands for a cluster in the cookies that have a key. It is never 0.
func tag(key uint64, c federation.ClusterName) uint32 {
	return uint32(rendezvous.OfSession(key).Score(string(c))) | 1 //nolint:gosec // a hash
}

// Cluster returns the target of a route that the session is pinned to, or "".
func (s Session) Cluster(r *table.Route) federation.ClusterName {
	for i := 0; s.pins[0].cluster != 0 && i < len(r.Tiers); i++ {
		for _, t := range r.Tiers[i].Targets {
			if tag(s.Key, t.Cluster) == s.pins[0].cluster {
				return t.Cluster
			}
		}
	}
	return ""
}

// Pod is the ID of the pod that has had the session in a cluster; 0 is none.
func (s Session) Pod(c federation.ClusterName) uint32 {
	for _, p := range s.pins {
		if p.cluster != 0 && p.cluster == tag(s.Key, c) {
			return p.pod
		}
	}
	return 0
}

// PodKey is the key that decides the pod; 0 leaves that to the pod's gateway.
func (s Session) PodKey() uint64 {
	if s.anyPod {
		return 0
	}
	return s.Key
}
