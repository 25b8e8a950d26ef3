package httprule_test

import (
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

func exact(v string) httprule.Text  { return httprule.Text{Type: httprule.Exact, Value: v} }
func prefix(v string) httprule.Text { return httprule.Text{Type: httprule.Prefix, Value: v} }
func regex(v string) httprule.Text  { return httprule.Text{Type: httprule.Regexp, Value: v} }

func named(name string, t httprule.Text) []httprule.NamedText {
	return []httprule.NamedText{{Name: name, Text: t}}
}

// accepts reads a request as "METHOD target", with header lines behind it.
func accepts(m httprule.Match, request string) bool {
	lines := strings.Split(request, "\n")
	method, target, _ := strings.Cut(lines[0], " ")
	var header httprule.Fields
	for _, line := range lines[1:] {
		name, value, _ := strings.Cut(line, ": ")
		header = append(header, httprule.Field{Name: name, Value: value})
	}
	_, rule := httprule.NewMatcher([]httprule.Rule{{Match: m}}).Match(method, target, header)
	return rule != nil
}

func TestMatches(t *testing.T) {
	for name, c := range map[string]struct {
		match   httprule.Match
		yes, no []string
	}{
		"no condition": {yes: []string{"GET /", "OPTIONS *", "GET nonsense"}},
		"root":         {httprule.Match{Path: prefix("/")}, []string{"GET /", "GET /a", "GET //", "OPTIONS *", "GET http://h"}, nil},
		"exact path": {httprule.Match{Path: exact("/a")},
			[]string{"GET /a", "GET /a?b", "GET /a#b", "GET /%61", "GET /b/../a", "GET /../a", "GET http://h:80/a?b"},
			[]string{"GET /a/", "GET /A", "GET /a/.", "GET //a", "GET a", "GET /a;b", "GET http://a", "GET http://h?/a", "GET /%2561"}},
		"prefix": {httprule.Match{Path: prefix("/a/b/")},
			[]string{"GET /a/b", "GET /a/b/", "GET /a/b//c", "GET /a/./b/c", "GET /x/%2e%2E/a/b", "GET /a/b/..%2Fc", "GET /a/b/..."},
			[]string{"GET /a/bc", "GET /a", "GET /a/b/..", "GET /a/b/%2e./c", "GET /a%2Fb", "GET /a/b%2Fc", "GET /a//b", "OPTIONS *", "GET /x?/a/b"}},
		"escapes in the rule": {httprule.Match{Path: exact("/%7e%2f")}, []string{"GET /~%2F", "GET /%7E%2f"}, []string{"GET /~/"}},
		"a broken escape":     {httprule.Match{Path: exact("/%2541")}, []string{"GET /%%341"}, []string{"GET /A", "GET /%41"}},
		"expression": {httprule.Match{Path: regex(`/v[0-9]+|/beta`)},
			[]string{"GET /v12?x", "GET /beta"}, []string{"GET /v1/x", "GET /x/beta", "GET /v"}},
		"an open quotation": {httprule.Match{Path: regex(`/a\Q.*`)}, []string{"GET /a.*"}, []string{"GET /ab", "GET /a.*b"}},
		"any letter case":   {httprule.Match{Path: regex(`(?i)/ab`)}, []string{"GET /AB", "GET /ab"}, nil},
		"method":            {httprule.Match{Method: "GET"}, []string{"GET /"}, []string{"HEAD /", "get /"}},
		"header": {httprule.Match{Headers: named("X-Tenant", exact("eu"))},
			[]string{"GET /\nx-tenant: eu", "GET /\na: b\nX-TENANT: eu"}, []string{"GET /", "GET /\nx-tenant: EU", "GET /\nx-tenant: eu\nx-tenant: us"}},
		"a repeated header": {httprule.Match{Headers: named("a", exact("1,2,3"))}, []string{"GET /\na: 1\nb: 0\nA: 2\na: 3"}, nil},
		"a split cookie":    {httprule.Match{Headers: named("Cookie", exact("a=1; b=2"))}, []string{"GET /\ncookie: a=1\ncookie: b=2"}, nil},
		"presence":          {httprule.Match{Headers: named("a", regex(".*"))}, []string{"GET /\na: "}, []string{"GET /\nb: 1"}},
		"host": {httprule.Match{Headers: named("Host", exact("h"))},
			[]string{"GET /\nhost: h", "GET http://user@h/\nhost: other"}, []string{"GET http://other/\nhost: h"}},
		"query": {httprule.Match{Query: named("q r", exact("a&b"))},
			[]string{"GET /?q+r=a%26b", "GET /?x&q%20r=a%26b&q+r=c"}, []string{"GET /", "GET /?q+r=a&b", "GET /?Q+r=a%26b", "GET /?q+r=c&q+r=a%26b"}},
		"gRPC service": {httprule.Match{GRPCService: exact("p.S")}, []string{"POST /p.S/Get"}, []string{"POST /p.S", "POST /p.S/", "POST /p.S2/Get", "POST /p.S/a/b"}},
		"gRPC method":  {httprule.Match{GRPCMethod: regex("Get.*")}, []string{"POST /p.S/GetAll"}, []string{"POST /Get/Put", "POST /Get"}},
		"all together": {httprule.Match{Path: prefix("/a"), Method: "PUT", Query: named("q", exact("1")), Headers: append(named("a", exact("1")), named("b", exact("2"))...)},
			[]string{"PUT /a?q=1\nb: 2\na: 1"}, []string{"PUT /a?q=1\na: 1", "PUT /a\nb: 2\na: 1", "GET /a?q=1\nb: 2\na: 1", "PUT /?q=1\nb: 2\na: 1"}},
	} {
		if err := c.match.Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for want, requests := range map[bool][]string{true: c.yes, false: c.no} {
			for _, request := range requests {
				if accepts(c.match, request) != want {
					t.Errorf("%s: %q matches: %t", name, request, !want)
				}
			}
		}
	}
}

// Invariant 1.
func TestAnInvalidRuleKeepsItsRequestsAndLeavesTheOthers(t *testing.T) {
	rules := []httprule.Rule{
		{Match: httprule.Match{Path: prefix("/a"), Headers: named("x", regex("("))}},
		{Match: httprule.Match{Path: prefix("/b")}, Filters: httprule.Filters{RequestHeaders: httprule.HeaderChanges{Remove: []string{"Content-Length"}}}},
		{}, {},
	}
	m := httprule.NewMatcher(rules)
	for want, target := range []string{"/a", "/b", "/c"} {
		if got, rule := m.Match("GET", target, httprule.Fields{{Name: "x"}}); got != want || (rule.Invalid == "") != (target == "/c") {
			t.Errorf("%s matches rule %d: %+v", target, got, rule)
		}
	}
	if rules[0].Invalid != "" {
		t.Error("the published rules have been changed")
	}
}

// Invariant 1, however the rules are filed.
func TestTheFirstRuleThatMatchesDecides(t *testing.T) {
	optional := func(name string) *rapid.Generator[[]httprule.NamedText] {
		return rapid.SampledFrom([][]httprule.NamedText{nil, named(name, exact("1")), named(name, exact("2")), named(name, regex("."))})
	}
	rules := rapid.SliceOf(rapid.Custom(func(t *rapid.T) httprule.Rule {
		return httprule.Rule{Match: httprule.Match{
			Path:       rapid.SampledFrom([]httprule.Text{{}, prefix("/"), prefix("/a"), prefix("/a/b"), exact("/"), exact("/a/"), exact("/a/b"), regex("/a/.*"), regex("/a.*"), regex(".*b")}).Draw(t, "path"),
			GRPCMethod: rapid.SampledFrom([]httprule.Text{{}, {}, exact("b")}).Draw(t, "method"),
			Headers:    optional("x").Draw(t, "header"), Query: optional("x").Draw(t, "query"),
		}}
	}))
	holds := func(c httprule.Text, s string) bool {
		switch c.Type {
		case httprule.Exact:
			return s == c.Value
		case httprule.Prefix:
			return isUnder(s, strings.TrimSuffix(c.Value, "/"))
		default:
			return c.Value == "" || regexp.MustCompile("^"+c.Value+"$").MatchString(s)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		list, value := rules.Draw(t, "rules"), rapid.SampledFrom([]string{"", "1", "2"})
		p, header, param := rapid.SampledFrom([]string{"/", "/a", "/a/", "/ab", "/a/b", "/a/b/c", "/c/b"}).Draw(t, "path"), value.Draw(t, "header"), value.Draw(t, "query")
		want := slices.IndexFunc(list, func(r httprule.Rule) bool {
			m := r.Match
			return holds(m.Path, p) && (m.GRPCMethod.Value == "" || path.Base(p) == "b") &&
				(m.Headers == nil || holds(m.Headers[0].Text, header)) && (m.Query == nil || holds(m.Query[0].Text, param))
		})
		if got, _ := httprule.NewMatcher(list).Match("GET", p+"?x="+param, httprule.Fields{{Name: "X", Value: header}}); got != want {
			t.Fatalf("rule %d matches, want %d", got, want)
		}
	})
}

// hundredRules returns rules that the request of the tests below matches only at the last.
func hundredRules() map[string]*httprule.Matcher {
	out := map[string]*httprule.Matcher{}
	for kind, match := range map[string]func(n string) httprule.Match{
		"prefix":  func(n string) httprule.Match { return httprule.Match{Path: prefix("/api/v1/r" + n)} },
		"regexp":  func(n string) httprule.Match { return httprule.Match{Path: regex("/api/v1/r" + n + "/.+")} },
		"header":  func(n string) httprule.Match { return httprule.Match{Headers: named("X-Tenant", exact("t"+n))} },
		"headers": func(n string) httprule.Match { return httprule.Match{Headers: named("X-"+n, exact("1"))} },
		"query":   func(n string) httprule.Match { return httprule.Match{Query: named("tenant", exact("t"+n))} },
	} {
		var rules []httprule.Rule
		for i := range 100 {
			rules = append(rules, httprule.Rule{Match: match(fmt.Sprintf("%02d", i))})
		}
		out[kind] = httprule.NewMatcher(rules)
	}
	return out
}

const usualTarget = "/api/v1/r99/a%20b.json?page=2&tenant=t99"

func usualHeader() httprule.Header {
	return httprule.Fields{
		{Name: "Host", Value: "orders"}, {Name: "User-Agent", Value: "curl/8"}, {Name: "Accept", Value: "*/*"},
		{Name: "Accept-Encoding", Value: "gzip"}, {Name: "X-Tenant", Value: "t99"}, {Name: "X-99", Value: "1"},
	}
}

func TestMatchingAllocatesNothing(t *testing.T) {
	header := usualHeader()
	for kind, m := range hundredRules() {
		if got, _ := m.Match("GET", usualTarget, header); got != 99 {
			t.Errorf("%s: rule %d matches", kind, got)
		}
		// An average below 1 counts as 0: the race detector makes regexp's pool lose some of its entries.
		if n := testing.AllocsPerRun(1000, func() { m.Match("GET", usualTarget, header) }); n != 0 {
			t.Errorf("%s: %v allocations", kind, n)
		}
	}
}

func BenchmarkHundredRules(b *testing.B) {
	header := usualHeader()
	for kind, m := range hundredRules() {
		b.Run(kind, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				m.Match("GET", usualTarget, header)
			}
		})
	}
}

func TestBackendsAndMirrorsGetTheirShares(t *testing.T) {
	rule := httprule.Rule{Backends: []httprule.Backend{{Weight: 0, Invalid: "missing"}, {Weight: 7}, {Weight: 0}, {Weight: 3, Invalid: "missing"}}}
	mirror := httprule.Mirror{Numerator: 1, Denominator: 4}
	picks, copies := map[*httprule.Backend]int{}, 0
	for random := range uint64(100) {
		if picks[rule.Pick(random)]++; mirror.Samples(random) {
			copies++
		}
	}
	if picks[&rule.Backends[1]] != 70 || picks[&rule.Backends[3]] != 30 || copies != 25 {
		t.Errorf("picks %v, and %d copies", picks, copies)
	}
	if rule.Backends = rule.Backends[:1]; rule.Pick(1) != nil {
		t.Error("a backend without weight is picked")
	}
}

// FuzzMatcher holds the matcher to net/url, and a replaced prefix to invariant 4.
func FuzzMatcher(f *testing.F) {
	for _, target := range []string{"/a/b?q=1", "/a/../b", "/x/%2e%2e/a/.", "http://h/a?q=%31", "*", "/a/..%2f", "/a//../b", "/a/%%32e%%32e/b", "/a/..;/b"} {
		f.Add(target, "/a", "1")
	}
	f.Add("/a", `(?i)\Q`, "[")
	f.Fuzz(func(t *testing.T, target, pattern, value string) {
		header := httprule.Fields{{Name: pattern, Value: value}, {Name: pattern, Value: target}}
		httprule.NewMatcher([]httprule.Rule{
			{Match: httprule.Match{Path: regex(pattern), Headers: named(pattern, regex(value))}},
			{Match: httprule.Match{Path: prefix(pattern), GRPCService: exact(value)}}, {Match: httprule.Match{Path: exact(pattern)}},
		}).Match(value, target, header)

		match := httprule.Match{Path: prefix("/a")}
		_, rule := httprule.NewMatcher([]httprule.Rule{{Match: match}}).Match("GET", target, header)
		parsed, err := url.ParseRequestURI(target)
		if err != nil || strings.Contains(target, "#") || !strings.HasPrefix(target, "/") {
			return
		}
		if query, err := url.ParseQuery(parsed.RawQuery); err == nil && !strings.Contains(target, "\n") {
			if want := query.Has("q") && query.Get("q") == value; accepts(httprule.Match{Query: named("q", exact(value))}, "GET "+target) != want {
				t.Errorf("the query matches: %t", !want)
			}
		}
		resolved := path.Clean(parsed.Path)
		if plain := !strings.Contains(strings.ToUpper(target), "%2F") && !strings.Contains(target, "//"); plain && isUnder(resolved, "/a") != (rule != nil) {
			t.Errorf("%q is %q, and matches: %t", target, resolved, rule != nil)
		}
		if rule == nil {
			return
		}
		if got, err := replacePrefix("/static").Apply(&match, target); err == nil {
			if u, err := url.ParseRequestURI(got); err != nil || !isUnder(path.Clean(u.Path), "/static") {
				t.Errorf("%q becomes %q: %v", target, got, err)
			}
		}
	})
}

func isUnder(p, dir string) bool { return strings.HasPrefix(p+"/", dir+"/") }
