package session

import (
	"math/rand/v2"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/httprule"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

const (
	// mirrorTimeout bounds a mirrored request, to the end of its response.
	mirrorTimeout = 10 * time.Second
	// maxMirrors bounds the mirrored requests under way, and maxPortMirrors those of one parent port.
	maxMirrors, maxPortMirrors = 1024, 256
)

// mirrors are the copies that are to be made of one request.
type mirrors struct {
	rules *ruleSet
	rule  *httprule.Rule
	ports []federation.ServicePort
}

// sampleMirrors returns nil if the request is not copied.
func (d *decision) sampleMirrors() *mirrors {
	var ports []federation.ServicePort
	for _, list := range [...][]httprule.Mirror{d.rule.Filters.Mirrors, d.backend.Filters.Mirrors} {
		for i := range list {
			if list[i].Samples(rand.Uint64()) {
				ports = append(ports, list[i].Port)
			}
		}
	}
	if ports == nil {
		return nil
	}
	return &mirrors{d.rules, d.rule, ports}
}

// mirror starts the request's copies if its body has been read. Otherwise it leaves them to a later call or, if this
// is the last, counts them as skipped. It never waits, and reads nothing of the client.
func (r *request) mirror(last bool) {
	m := r.mirrors
	if m == nil {
		return
	}
	whole, tooLarge := r.req.Copyable()
	if !whole && !tooLarge && !last {
		return
	}
	r.mirrors = nil
	for _, port := range m.ports {
		switch {
		case tooLarge:
			m.count(port, telemetry.MirrorTooLarge)
		case !whole:
			m.count(port, telemetry.MirrorIncomplete)
		default:
			m.start(r.b.s, port, r.req)
		}
	}
}

func (m *mirrors) count(port federation.ServicePort, result telemetry.MirrorResult) {
	m.rules.metrics.Mirrored(m.rules.parent, m.rule.Name, port, result)
}

// start sends a copy in another goroutine, if the gateway has capacity for it.
func (m *mirrors) start(client *session, port federation.ServicePort, req *httpproxy.Request) {
	srv := client.srv
	all, ofPort := srv.mirroring.Add(1), m.rules.mirroring.Add(1)
	leave := func() {
		srv.mirroring.Add(-1)
		m.rules.mirroring.Add(-1)
	}
	if all > maxMirrors || ofPort > maxPortMirrors || !srv.deps.Room.Take() {
		leave()
		m.count(port, telemetry.MirrorOverloaded)
		return
	}
	clone := req.Copy()
	srv.deps.Work.Add(1)
	srv.deps.Go(func() {
		defer srv.deps.Work.Done()
		result := client.sendMirror(port, clone)
		srv.deps.Room.Give()
		leave()
		m.count(port, result)
	})
}

// sendMirror sends a copy as the session's client, with every check of a real request. It uses a session of its
// own, since it may outlive the client's connection and must not hold up a link of that.
func (s *session) sendMirror(port federation.ServicePort, req *httpproxy.Request) telemetry.MirrorResult {
	own := &session{srv: s.srv, client: s.client, kind: s.kind, h2: s.h2, recorder: s.recorder}
	if port == s.home.port {
		own.recorder = s.srv.unreported
	}
	own.open(s.gateway, port)
	defer own.close()
	r := own.newRequest(req)
	route, imported := r.search.Table.Routes[port]
	switch {
	case !imported:
		return telemetry.MirrorFailed
	case route.Fence.On || r.search.Table.Served[port].Fence.On: // its active cluster would take the copy for a real write
		return telemetry.MirrorFenced
	}
	r.search.Route, r.search.Parent, r.mirrored = route, s.home.port, true
	if sent := httpproxy.ServeProbe(own.life, req, func(*httpproxy.Request) { r.run(); r.observe() }); sent.Own != nil || !sent.Complete {
		return telemetry.MirrorFailed
	}
	return telemetry.MirrorAnswered
}
