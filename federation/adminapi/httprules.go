package adminapi

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// request is an explain.Request as a Matcher reads it.
type request struct {
	method, target string
	header         httprule.Fields
}

// parseRequest returns nil if the query describes no request.
func parseRequest(query url.Values) (*request, error) {
	if !query.Has(methodParameter) && !query.Has(pathParameter) && !query.Has(headerParameter) {
		return nil, nil //nolint:nilnil // most queries have none
	}
	r := &request{method: cmp.Or(query.Get(methodParameter), http.MethodGet), target: cmp.Or(query.Get(pathParameter), "/")}
	switch {
	case query.Get(serviceParameter) == "":
		return nil, fmt.Errorf("a request needs the parameter %s", serviceParameter)
	case (&httprule.Match{Method: r.method}).Validate() != nil || r.method != strings.ToUpper(r.method):
		return nil, fmt.Errorf("method %q: want one in capitals, such as GET", r.method)
	case !strings.HasPrefix(r.target, "/"):
		return nil, fmt.Errorf("path %q: want one that begins with /", r.target)
	}
	for _, line := range query[headerParameter] {
		name, value, ok := strings.Cut(line, ":")
		if !ok || name == "" || strings.ContainsAny(name, " \t") {
			return nil, fmt.Errorf(`header %q: want "Name: value"`, line)
		}
		r.header = append(r.header, httprule.Field{Name: name, Value: strings.Trim(value, " \t")})
	}
	return r, nil
}

// result matches the request as a gateway does, and also returns the backends that get a share of it.
func (r *request) result(port federation.ServicePort, rules []httprule.Rule) (out *explain.RequestResult, backends []federation.ServicePort) {
	out = &explain.RequestResult{}
	if len(rules) == 0 {
		return out, nil
	}
	_, rule := httprule.NewMatcher(rules).Match(r.method, r.target, r.header)
	if rule == nil {
		out.Status, out.Detail = http.StatusNotFound, "no rule matches"
		return out, nil
	}
	out.Matched = new(describeRule(rule))
	var err error
	switch redirect := rule.Filters.Redirect; {
	case rule.Invalid != "":
		out.Status, out.Detail = http.StatusInternalServerError, rule.Invalid
	case redirect != nil:
		out.Status = redirect.Status
		out.Detail, err = redirect.Location(&rule.Match, r.target, r.host(port.Service), port.Port)
	default:
		_, err = rule.Filters.Rewrite.Apply(&rule.Match, r.target)
		if !slices.ContainsFunc(rule.Backends, usable) {
			out.Status, out.Detail = http.StatusInternalServerError, "the rule has no valid backend with a weight"
		}
	}
	if err != nil {
		out.Status, out.Detail = http.StatusBadRequest, err.Error()
	}
	for _, b := range rule.Backends {
		if out.Status == 0 && usable(b) && b.Filters.Redirect == nil {
			backends = append(backends, b.Port)
		}
	}
	return out, backends
}

func usable(b httprule.Backend) bool { return b.Weight > 0 && b.Invalid == "" }

// failingRules lists each rule once, whatever its matches and ports. A rule without backends is a way to refuse requests, and no fault.
func failingRules(byPort map[federation.ServicePort][]httprule.Rule) (out []explain.FailingHTTPRule) {
	for port, rules := range byPort {
		for i := range rules {
			why := rules[i].Invalid
			for n := range rules[i].Backends {
				if b := &rules[i].Backends[n]; b.Weight > 0 {
					why = cmp.Or(why, b.Invalid)
				}
			}
			if why != "" {
				out = append(out, explain.FailingHTTPRule{Service: port.Service.String(), Name: rules[i].Name, Why: why})
			}
		}
	}
	slices.SortFunc(out, func(a, b explain.FailingHTTPRule) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Why, b.Why))
	})
	return slices.CompactFunc(out, func(a, b explain.FailingHTTPRule) bool { return a.Service == b.Service && a.Name == b.Name })
}

func (r *request) host(service federation.ServiceName) string {
	for _, f := range r.header {
		if strings.EqualFold(f.Name, "Host") {
			return f.Value
		}
	}
	return service.Name + "." + service.Namespace + ".svc.clusterset.local"
}

func describeRule(r *httprule.Rule) explain.HTTPRule {
	out := explain.HTTPRule{Name: r.Name, Match: describeMatch(&r.Match), Invalid: r.Invalid}
	if r.Filters.Redirect != nil {
		out.Redirect = r.Filters.Redirect.Status
		return out
	}
	addMirrors := func(mirrors []httprule.Mirror, share float64) {
		for _, m := range mirrors {
			out.Mirrors = append(out.Mirrors, explain.HTTPBackend{Backend: m.Port.String(), Share: share * float64(m.Numerator) / float64(m.Denominator)})
		}
	}
	addMirrors(r.Filters.Mirrors, 1)
	total := 0.0
	for i := range r.Backends {
		total += float64(r.Backends[i].Weight)
	}
	for i := range r.Backends {
		b := &r.Backends[i]
		one := explain.HTTPBackend{Share: float64(b.Weight) / max(total, 1), Invalid: b.Invalid}
		if b.Port != (federation.ServicePort{}) {
			one.Backend = b.Port.String()
		}
		out.Backends = append(out.Backends, one)
		addMirrors(b.Filters.Mirrors, one.Share)
	}
	return out
}

func describeMatch(m *httprule.Match) string {
	var words []string
	add := func(subject string, t httprule.Text) {
		verb := map[httprule.MatchType]string{httprule.Exact: "is", httprule.Prefix: "is under", httprule.Regexp: "matches"}[t.Type]
		if verb != "" && t != (httprule.Text{Type: httprule.Prefix, Value: "/"}) {
			words = append(words, fmt.Sprintf("%s %s %q", subject, verb, t.Value))
		}
	}
	if m.Method != "" {
		words = append(words, "method is "+m.Method)
	}
	add("path", m.Path)
	add("gRPC service", m.GRPCService)
	add("gRPC method", m.GRPCMethod)
	for _, h := range m.Headers {
		add("header "+h.Name, h.Text)
	}
	for _, q := range m.Query {
		add("parameter "+q.Name, q.Text)
	}
	return cmp.Or(strings.Join(words, ", "), "any request")
}
