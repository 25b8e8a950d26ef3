package httpproxy

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/http2/hpack"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/h2"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy/http1"
)

// parseHead reads lines that "|" separates: an HTTP/1 head, or HTTP/2's fields.
func parseHead(t *testing.T, text string) (h *Head) {
	t.Helper()
	var fields h2.Fields
	for line := range strings.SplitSeq(text, "|") {
		name, value, _ := strings.Cut(line, ": ")
		fields = append(fields, hpack.HeaderField{Name: name, Value: value})
	}
	var (
		v1  *http1.Head
		err error
	)
	switch raw := strings.ReplaceAll(text, "|", "\r\n") + "\r\n\r\n"; {
	case strings.HasPrefix(text, ":status"):
		h, err = responseHead(fields)
	case strings.HasPrefix(text, ":"):
		h, err = requestHead(fields)
	case strings.HasPrefix(text, "HTTP/"):
		v1, err = http1.ParseResponse(raw, "GET")
	default:
		v1, err = http1.ParseRequest(raw)
	}
	if err != nil {
		t.Fatal(err)
	}
	if v1 != nil {
		return headOf(v1)
	}
	return h
}

// headText is the reverse of parseHead, after a tunnel stream and without hop-by-hop lines.
func headText(t *testing.T, h *Head) string {
	t.Helper()
	if !h.HTTP2() {
		carried := parseHead(t, strings.TrimSuffix(h.v1.Raw, "\r\n\r\n")).v1.AppendTo(nil, "")
		if direct := h.v1.AppendTo(nil, ""); string(direct) != string(carried) {
			t.Errorf("a local pod gets %q, and a remote one %q", direct, carried)
		}
		return strings.ReplaceAll(strings.TrimSuffix(string(carried), "\r\n\r\n"), "\r\n", "|")
	}
	var lines []string
	for _, f := range h.fields {
		lines = append(lines, f.Name+": "+f.Value)
	}
	return strings.Join(lines, "|")
}

// recordingClient keeps the heads that it is sent.
type recordingClient struct {
	silentClient
	heads []*Head
}

func (c *recordingClient) write(p Part) error {
	c.heads = append(c.heads, p.Head)
	return nil
}

func filtered(t *testing.T, request string, rule *httprule.Rule, backend *httprule.Backend) (r *Request, c *recordingClient, answered bool) {
	t.Helper()
	c = &recordingClient{}
	r = newRequest(c, Part{Head: parseHead(t, request), End: true}, -1)
	return r, c, r.Filter(rule, backend, 8080)
}

func oneField(name, value string) httprule.Fields { return httprule.Fields{{Name: name, Value: value}} }

func prefixRule(f httprule.Filters) *httprule.Rule {
	return &httprule.Rule{Match: httprule.Match{Path: httprule.Text{Type: httprule.Prefix, Value: "/a"}}, Filters: f}
}

func prefixRewrite(host, path string) httprule.Rewrite {
	return httprule.Rewrite{Host: host, Path: httprule.PathChange{Type: httprule.ReplacePrefix, Value: path}}
}

var sampleChanges = httprule.HeaderChanges{Remove: []string{"X-GONE"}, Set: oneField("X-Set", "new"), Add: oneField("X-Add", "2")}

func TestFiltersChangeARequest(t *testing.T) {
	for name, c := range map[string]struct {
		rule, backend httprule.Filters
		requests      map[string]string
	}{
		"headers": {rule: httprule.Filters{RequestHeaders: sampleChanges}, requests: map[string]string{
			"GET /a HTTP/1.1|x-set: 1|x-gone: 1|odd:  spacing |x-add: 1|X-SET: 2":       "GET /a HTTP/1.1|odd:  spacing |x-add: 1|X-Set: new|X-Add: 2",
			"GET /a HTTP/1.1|Connection: x-set, X-Add, hop|x-add: 1|hop: 1":             "GET /a HTTP/1.1|X-Set: new|X-Add: 2",
			":method: GET|:scheme: http|:path: /a|x-set: 1|x-gone: 1|x-add: 1|x-set: 2": ":method: GET|:scheme: http|:path: /a|x-add: 1|x-set: new|x-add: 2",
		}},
		"rewrite": {rule: httprule.Filters{Rewrite: prefixRewrite("inner", "/long")}, requests: map[string]string{
			"GET /a/b?q HTTP/1.0|host: h|x: 1":                             "GET /long/b?q HTTP/1.0|x: 1|Host: inner",
			"GET http://h/a HTTP/1.1|Host: h":                              "GET /long HTTP/1.1|Host: inner",
			":method: GET|:scheme: http|:path: /a/b|:authority: h|host: h": ":authority: inner|:method: GET|:scheme: http|:path: /long/b",
		}},
		"the backend's come last": {
			rule:     httprule.Filters{Rewrite: prefixRewrite("inner", "/rule"), RequestHeaders: sampleChanges},
			backend:  httprule.Filters{Rewrite: prefixRewrite("", "/backend"), RequestHeaders: httprule.HeaderChanges{Set: oneField("X-Set", "last")}},
			requests: map[string]string{"GET /a/b HTTP/1.1": "GET /backend/b HTTP/1.1|Host: inner|X-Add: 2|X-Set: last"},
		},
	} {
		for request, want := range c.requests {
			r, _, answered := filtered(t, request, prefixRule(c.rule), &httprule.Backend{Filters: c.backend})
			if got := headText(t, r.outgoing); got != want || answered {
				t.Errorf("%s:\n got %s\nwant %s", name, got, want)
			}
			if headText(t, r.Head) != headText(t, parseHead(t, request)) {
				t.Errorf("%s: the client's head has been changed", name)
			}
			if r.SetTraceParent("00", true); headText(t, r.outgoing) != want+"|traceparent: 00" {
				t.Errorf("%s: a traced request is %s", name, headText(t, r.outgoing))
			}
		}
	}
}

func TestFiltersChangeOnlyTheFinalResponse(t *testing.T) {
	for request, responses := range map[string][3]string{
		"GET /a HTTP/1.1": {
			"HTTP/1.1 103 Early Hints|x-gone: 1", "HTTP/1.1 200 OK|x-gone: 1| folded|Content-Length: 0|x-set: 1",
			"HTTP/1.1 200 OK|Content-Length: 0|X-Set: new|X-Add: 2",
		},
		":method: GET|:scheme: http|:path: /a": {":status: 103|x-gone: 1", ":status: 200|x-gone: 1|x-set: 1", ":status: 200|x-set: new|x-add: 2"},
	} {
		r, client, _ := filtered(t, request, prefixRule(httprule.Filters{}), &httprule.Backend{Filters: httprule.Filters{ResponseHeaders: sampleChanges}})
		r.Respond(Part{Head: parseHead(t, responses[0])})
		r.Respond(Part{Head: parseHead(t, responses[1]), End: true})
		if early, final := headText(t, client.heads[0]), headText(t, client.heads[1]); early != responses[0] || final != responses[2] {
			t.Errorf("the client gets %s, then %s", early, final)
		}
	}
}

func TestAChangedHeaderStaysOutOfTheCompressionTable(t *testing.T) {
	h := &Head{fields: h2.Fields{{Name: "cookie", Value: "a=1; b=2", Sensitive: true}}}
	got := h.edited(&httprule.HeaderChanges{Set: oneField("Cookie", "a=1"), Add: oneField("Other", "c")}).fields
	if d := cmp.Diff(h2.Fields{{Name: "cookie", Value: "a=1", Sensitive: true}, {Name: "other", Value: "c"}}, got); d != "" {
		t.Error(d)
	}
}

func TestFiltersThatAnswer(t *testing.T) {
	redirect := httprule.Filters{Redirect: &httprule.Redirect{Status: 308, Path: prefixRewrite("", "/b").Path}, ResponseHeaders: httprule.HeaderChanges{Set: oneField("X", "1")}}
	for _, c := range []struct {
		filters       httprule.Filters
		request, want string
	}{
		{redirect, "GET /a/c?q HTTP/1.1|Host: h", "HTTP/1.1 308 Permanent Redirect|Location: http://h:8080/b/c?q|Content-Length: 0|X: 1"},
		{redirect, ":method: GET|:scheme: http|:path: /a|:authority: h", ":status: 308|location: http://h:8080/b|x: 1"},
		{redirect, "GET /a HTTP/1.0", "HTTP/1.1 400 "},
		{httprule.Filters{Rewrite: prefixRewrite("", "/b")}, "GET /a/..%2Fc HTTP/1.1", "HTTP/1.1 400 "},
	} {
		r, client, answered := filtered(t, c.request, prefixRule(c.filters), nil)
		if !answered || !r.Summary().Complete {
			t.Fatalf("%s is not answered", c.request)
		}
		if got := headText(t, client.heads[0]); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s gets %s", c.request, got)
		}
	}
}

func TestARuleWithoutFiltersAllocatesNothing(t *testing.T) {
	is := func(value string) httprule.Text { return httprule.Text{Type: httprule.Exact, Value: value} }
	matcher := httprule.NewMatcher([]httprule.Rule{{
		Match:    httprule.Match{Headers: []httprule.NamedText{{Name: "Host", Text: is("h")}, {Name: "X-Tenant", Text: is("eu")}}},
		Backends: []httprule.Backend{{Weight: 1}},
	}})
	for _, request := range []string{"GET /a HTTP/1.1|HOST: h|x-tenant:\teu ", ":method: GET|:scheme: http|:path: /a|:authority: h|host: other|x-tenant: eu"} {
		r := newRequest(silentClient{}, Part{Head: parseHead(t, request), End: true}, -1)
		allocations := testing.AllocsPerRun(10, func() {
			if _, rule := matcher.Match(r.Head.Method, r.Head.Target, r.Head); rule == nil || r.Filter(rule, rule.Pick(0), 80) {
				t.Fatalf("%s is not routed", request)
			}
		})
		if allocations != 0 {
			t.Errorf("%s: %v allocations", request, allocations)
		}
	}
}

// FuzzFilters checks that no valid filter changes a message's framing or makes it malformed, in either version.
func FuzzFilters(f *testing.F) {
	f.Add("POST /a/b?q HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\nConnection: x, close\r\nx: 1\r\n\r\n", "X", "1", "y", "/b", "inner")
	f.Add("PUT http://h/a HTTP/1.0\r\nConnection: keep-alive,,x\r\n\r\n", "x", "", "x", "", "")
	f.Add("PUT /a HTTP/1.1\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n", "close", "1", "x", "/", "")
	f.Add("GET /a HTTP/1.1\r\n\r\n", "x", "1\r\nContent-Length: 1", "Content-Length", "/ HTTP/1.1\r\n", "h\r\n")
	f.Fuzz(func(t *testing.T, raw, name, value, removed, path, host string) {
		changes := httprule.HeaderChanges{Remove: []string{removed}, Set: oneField(name, value), Add: oneField(name+"-2", value)}
		rule := prefixRule(httprule.Filters{RequestHeaders: changes, Rewrite: prefixRewrite(host, path)})
		if rule.Validate() != nil {
			return
		}
		before, err := http1.ParseRequest(raw)
		if err != nil {
			return
		}
		for _, head := range []*Head{headOf(before), asHTTP2(before)} {
			if _, matched := httprule.NewMatcher([]httprule.Rule{*rule}).Match(head.Method, head.Target, head); matched == nil {
				return
			}
			if p, e := head.redirect(&rule.Match, &httprule.Redirect{Status: 302, Host: host, Path: rule.Filters.Rewrite.Path}, 80); e == nil {
				if location := p.Head.Get("location"); !strings.HasPrefix(location, "http://"+host) || !httpguts.ValidHeaderFieldValue(location) {
					t.Errorf("Location is %q", location)
				}
			}
			switch got, e := head.Filtered(rule, nil); {
			case e != nil:
			case got.HTTP2():
				checkFields(t, got, name, value)
			default:
				after, err := http1.ParseRequest(got.v1.Raw)
				checkEdited(t, before, after, err, name, value)
				if d := cmp.Diff(string(after.AppendTo(nil, "")), string(got.v1.AppendTo(nil, ""))); d != "" || after.Target != got.Target {
					t.Errorf("a remote pod gets another request than a local one: %s", d)
				}
			}
		}
	})
}

func checkEdited(t *testing.T, before, after *http1.Head, err error, name, value string) {
	t.Helper()
	if err != nil || after.Length != before.Length || after.Persistent != before.Persistent || after.Method != before.Method {
		t.Fatalf("%+v has become %+v: %v", before, after, err)
	}
	if sent := string(after.AppendTo(nil, "")); !strings.Contains(sent, "\n"+name+": "+value+"\r\n") || len(slices.Collect(after.Values(name))) != 1 {
		t.Errorf("%s is not set in %q", name, sent)
	}
}

func checkFields(t *testing.T, h *Head, name, value string) {
	t.Helper()
	again, err := requestHead(h.fields)
	if err != nil || again.Target != h.Target || again.Get(strings.ToLower(name)) != value {
		t.Errorf("%v: %v", h.fields, err)
	}
	for i, f := range h.fields {
		if f.Name != strings.ToLower(f.Name) || i > 0 && f.IsPseudo() && !h.fields[i-1].IsPseudo() {
			t.Errorf("%v is malformed", h.fields)
		}
	}
}

func asHTTP2(h *http1.Head) *Head {
	return &Head{Method: h.Method, Target: h.Target, fields: h2.Fields{
		{Name: ":method", Value: h.Method}, {Name: ":scheme", Value: "http"}, {Name: ":path", Value: h.Target},
		{Name: "host", Value: h.Get("host")}, {Name: "x", Value: h.Get("x")},
	}}
}
