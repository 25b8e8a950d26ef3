package httpproxy

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http2/hpack"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

// Field implements httprule.Header for a request. HTTP/2's :authority appears as host, and hides a host line.
func (h *Head) Field(at int) (name, value string, next int) {
	if h.v1 != nil {
		return h.v1.Field(at)
	}
	for ; at < len(h.fields); at++ {
		switch f := &h.fields[at]; {
		case f.Name == ":authority":
			return "host", f.Value, at + 1
		case !f.IsPseudo() && (f.Name != "host" || h.fields.Get(":authority") == ""):
			return f.Name, f.Value, at + 1
		}
	}
	return "", "", 0
}

// filterChain is a rule's filters and its backend's. Both are nil for a request that no rule has matched.
type filterChain [2]*httprule.Filters

// noFilters is never written.
var noFilters httprule.Filters

func filtersOf(rule *httprule.Rule, backend *httprule.Backend) filterChain {
	if backend == nil {
		return filterChain{&rule.Filters, &noFilters}
	}
	return filterChain{&rule.Filters, &backend.Filters}
}

// Filtered returns a request's head after the header changes and rewrites of a rule and of its backend, which may
// be nil. If there are none, that is h itself.
func (h *Head) Filtered(rule *httprule.Rule, backend *httprule.Backend) (*Head, *Error) {
	filters := filtersOf(rule, backend)
	first, second := &filters[0].Rewrite, &filters[1].Rewrite
	if rewrite := (httprule.Rewrite{Host: cmp.Or(second.Host, first.Host), Path: cmp.Or(second.Path, first.Path)}); rewrite != (httprule.Rewrite{}) {
		target, err := rewrite.Apply(&rule.Match, h.Target)
		if err != nil {
			return nil, badRequest(err.Error())
		}
		h = h.rewritten(target, rewrite.Host)
	}
	return h.edited(&filters[0].RequestHeaders).edited(&filters[1].RequestHeaders), nil
}

// response returns a final response's head as the client gets it.
func (c filterChain) response(h *Head) *Head {
	if c[0] == nil {
		return h
	}
	return h.edited(&c[0].ResponseHeaders).edited(&c[1].ResponseHeaders)
}

// rewritten returns a copy of a request's head with that target and, unless it is empty, that host.
func (h *Head) rewritten(target, host string) *Head {
	out := *h
	out.Target = target
	if h.v1 != nil {
		if out.v1 = h.v1.WithTarget(target); host != "" {
			out.v1 = out.v1.Edit(&httprule.HeaderChanges{Set: httprule.Fields{{Name: "Host", Value: host}}})
		}
		return &out
	}
	out.fields = make(h2.Fields, 0, len(h.fields)+1)
	if host != "" {
		out.fields = append(out.fields, hpack.HeaderField{Name: ":authority", Value: host})
	}
	for _, f := range h.fields {
		if f.Name == ":path" {
			f.Value = target
		}
		if host == "" || f.Name != ":authority" && f.Name != "host" {
			out.fields = append(out.fields, f)
		}
	}
	return &out
}

// edited returns a copy with the changes, or h if there are none.
func (h *Head) edited(c *httprule.HeaderChanges) *Head {
	if c.IsZero() {
		return h
	}
	out := *h
	if h.v1 != nil {
		out.v1 = h.v1.Edit(c)
		return &out
	}
	out.fields = make(h2.Fields, 0, len(h.fields)+len(c.Set)+len(c.Add))
	for _, f := range h.fields {
		removed := slices.ContainsFunc(c.Remove, func(name string) bool { return strings.EqualFold(name, f.Name) })
		if !removed && !slices.ContainsFunc(c.Set, func(set httprule.Field) bool { return strings.EqualFold(set.Name, f.Name) }) {
			out.fields = append(out.fields, f)
		}
	}
	for _, fields := range [...]httprule.Fields{c.Set, c.Add} {
		for _, f := range fields {
			name := strings.ToLower(f.Name)
			// What its sender has kept out of the compression table stays out (RFC 7541, section 7.1.3).
			sensitive := slices.ContainsFunc(h.fields, func(old hpack.HeaderField) bool { return old.Sensitive && old.Name == name })
			out.fields = append(out.fields, hpack.HeaderField{Name: name, Value: f.Value, Sensitive: sensitive})
		}
	}
	return &out
}

// redirect is the whole response to a request.
func (h *Head) redirect(m *httprule.Match, redirect *httprule.Redirect, port uint16) (Part, *Error) {
	location, err := redirect.Location(m, h.Target, cmp.Or(h.fields.Get(":authority"), h.Get("host")), port)
	if err != nil {
		return Part{}, badRequest(err.Error())
	}
	if h.HTTP2() {
		fields := h2.Fields{{Name: ":status", Value: strconv.Itoa(redirect.Status)}, {Name: "location", Value: location}}
		return Part{Head: &Head{Status: redirect.Status, fields: fields}, End: true}, nil
	}
	raw := fmt.Sprintf("HTTP/1.1 %d %s\r\nLocation: %s\r\nContent-Length: 0\r\n\r\n", redirect.Status, http.StatusText(redirect.Status), location)
	head, _ := http1.ParseResponse(raw, h.Method) // all of it is printable
	return Part{Head: headOf(head), End: true}, nil
}
