package downstream

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/process/panics"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/upstream/affinity"
)

// configurationError is the proxy error type of a request whose rule or backend is invalid.
const configurationError = "proxy_configuration_error"

// decision is what the rules of a port say of one request.
type decision struct {
	rules   *ruleSet
	index   int               // of rule in rules; -1 if none has matched
	rule    *httprule.Rule    // nil if none has matched
	backend *httprule.Backend // nil if none has been picked
}

// apply matches a request, picks its backend and applies the filters. It returns false if it has answered the
// request instead. No request falls back to another rule or backend, or to the parent's pods.
func (rules *ruleSet) apply(t *table.Table, req *httpproxy.Request) (d decision, forward bool) {
	d.rules, d.index = rules, -1
	var why string
	if panics.Do(panics.Route, func() {
		if d.index, d.rule = rules.matcher().Match(req.Head.Method, req.Head.Target, req.Head); d.rule != nil {
			why = d.pick(t, req.Head)
		}
	}) != nil {
		req.Fail(httpproxy.Panicked())
		return d, false
	}
	if d.rule == nil {
		req.Fail(&httpproxy.Error{Status: http.StatusNotFound, Type: "destination_not_found",
			Detail: fmt.Sprintf("no rule of the routes of %s matches the request", rules.parent)})
		return d, false
	}
	if why != "" {
		req.Fail(&httpproxy.Error{Status: http.StatusInternalServerError, Type: configurationError, Detail: d.rule.Name + ": " + why + "; " + unseen})
		return d, false
	}
	return d, !req.Filter(d.rule, d.backend, rules.parent.Port)
}

// pick takes the session's backend or draws one, unless the rule redirects. It returns why the request cannot be served, or "".
func (d *decision) pick(t *table.Table, h httprule.Header) (invalid string) {
	if d.rule.Invalid != "" || d.rule.Filters.Redirect != nil {
		return d.rule.Invalid
	}
	if len(d.rule.Backends) > 1 {
		d.backend = affinity.Backend(t, d.rules.parent, d.rule, h)
	}
	if d.backend == nil {
		d.backend = d.rule.Pick(rand.Uint64())
	}
	if d.backend == nil {
		return "the rule has no backend with a weight above 0"
	}
	if d.backend.Invalid != "" || d.backend.Filters.Redirect != nil {
		return d.backend.Invalid
	}
	if _, imported := t.Routes[d.backend.Port]; !imported {
		return fmt.Sprintf("the backend %s is not imported", d.backend.Port)
	}
	return ""
}

// port is the backend's; zero if there is none.
func (d *decision) port() federation.ServicePort {
	if d.backend == nil {
		return federation.ServicePort{}
	}
	return d.backend.Port
}

// route serves a request to a port that has rules.
func (s *session) route(r *request, rules []httprule.Rule) {
	set := s.rules.Load()
	if !set.madeOf(rules) {
		set = s.srv.rules.of(s.home.port, rules)
		s.rules.Store(set)
	}
	t := r.search.Table
	d, forward := set.apply(t, r.req)
	defer func() { d.count(statusOf(r.req)) }()
	if r.rule = d.rule; !forward {
		if statusOf(r.req) == http.StatusInternalServerError {
			r.count(true)
			if _, imported := t.Routes[d.port()]; imported && d.port() != s.home.port { // a change of its policy may be the cause
				s.recorder.Calls().Port(d.port()).Count(true)
			}
		}
		r.answered()
		return
	}
	if port := d.backend.Port; port != s.home.port { // the backend's own rules are not applied, so nothing loops
		ofParent := r.search.Route.HTTP.Session
		r.b, r.search.Route, r.search.Parent = s.backend(port), t.Routes[port], s.home.port
		r.search.Route.HTTP.Session = cmp.Or(r.search.Route.HTTP.Session, ofParent)
	}
	r.sampleMirrors(&d)
	r.mirror(false)
	defer r.mirror(true)
	r.serve()
}

// statusOf is the status that a request has got. A gRPC client is told the gateway's own errors with status 200.
func statusOf(req *httpproxy.Request) int {
	sent := req.Summary()
	if sent.Own != nil {
		return sent.Own.Status
	}
	return sent.Status
}

// backend returns the session's backend for a port other than its own.
func (s *session) backend(port federation.ServicePort) *backend {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.others[port]
	if b == nil {
		if s.others == nil {
			s.others = map[federation.ServicePort]*backend{}
		}
		b = new(backend)
		b.init(s, port)
		s.others[port] = b
	}
	return b
}
