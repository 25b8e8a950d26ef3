package downstream

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

const (
	// mirrorTimeout bounds a mirrored request, to the end of its response.
	mirrorTimeout = 10 * time.Second
	// maxMirrors bounds the mirrored requests under way, and maxPortMirrors those of one parent port.
	maxMirrors, maxPortMirrors = 1024, 256
	// maxMirrorBytes and maxPortMirrorBytes bound their bodies, and those that are still being read.
	maxMirrorBytes, maxPortMirrorBytes = 32 << 20, 16 << 20
)

// mirrorLoad is what the mirrors of a gateway, or of one port, hold.
type mirrorLoad struct{ copies, bytes atomic.Int64 }

// mirrors are the copies that are to be made of one request.
type mirrors struct {
	srv   *Server
	rules *ruleSet
	rule  *httprule.Rule
	ports []federation.ServicePort
	// body is what has been read, unless it is lost to a limit. The request's lock guards both until its Tee ends.
	body []byte
	lost bool
}

// charge adds n times, 1 or -1, a body and a number of copies to the loads. It returns false if they exceed a limit.
// Small bodies are free, so that large ones do not displace them.
func (m *mirrors) charge(n, copies int64, body []byte) bool {
	var size int64
	if len(body) > httpproxy.MaxReplay {
		size = int64(cap(body))
	}
	add := func(l *mirrorLoad, maxCopies, maxBytes int64) bool {
		c, b := l.copies.Add(n*copies), l.bytes.Add(n*size)
		return c <= maxCopies && (size == 0 || b <= maxBytes)
	}
	all, ofPort := add(&m.srv.mirroring, maxMirrors, maxMirrorBytes), add(m.rules.mirroring, maxPortMirrors, maxPortMirrorBytes)
	return all && ofPort
}

// collect keeps more of the body, or gives all of it up.
func (m *mirrors) collect(p []byte) {
	if m.lost {
		return
	}
	m.charge(-1, 0, m.body)
	if m.body = append(m.body, p...); !m.charge(1, 0, m.body) || len(m.body) > httpproxy.MaxCopy {
		m.charge(-1, 0, m.body)
		m.body, m.lost = nil, true
	}
}

// sampleMirrors draws the mirrors that get a copy of the request.
func (r *request) sampleMirrors(d *decision) {
	var ports []federation.ServicePort
	for _, list := range [...][]httprule.Mirror{d.rule.Filters.Mirrors, d.backend.Filters.Mirrors} {
		for i := range list {
			if list[i].Samples(rand.Uint64()) {
				ports = append(ports, list[i].Port)
			}
		}
	}
	if ports != nil {
		r.mirrors = &mirrors{srv: r.b.s.srv, rules: d.rules, rule: d.rule, ports: ports}
		r.req.Tee(r.mirrors.collect)
	}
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
	r.req.Tee(nil)
	m.charge(-1, 0, m.body) // each copy is charged for it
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
	srv := m.srv
	if !m.charge(1, 1, m.body) || m.lost || !srv.deps.Room.Take() {
		m.charge(-1, 1, m.body)
		m.count(port, telemetry.MirrorOverloaded)
		return
	}
	clone := req.Copy(m.body)
	srv.deps.Work.Add(1)
	srv.deps.Go(func() {
		defer srv.deps.Work.Done()
		result := client.sendMirror(port, clone)
		srv.deps.Room.Give()
		m.charge(-1, 1, m.body)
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
