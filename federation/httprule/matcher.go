package httprule

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Matcher finds the rule that a request matches.
type Matcher struct {
	rules   []Rule
	matches []compiledMatch
	// The names that some rule asks for, numbered. Those of headers are in lower case.
	headers, params map[string]int
}

// NewMatcher prepares a port's rules, which are in the order of precedence. It marks a rule that fails Validate
// as Invalid. Such a rule ignores the conditions that cannot be evaluated, so that its requests do not reach a
// later one.
func NewMatcher(rules []Rule) *Matcher {
	m := &Matcher{rules: slices.Clone(rules), headers: map[string]int{}, params: map[string]int{}}
	for i := range m.rules {
		r := &m.rules[i]
		if err := r.Validate(); err != nil {
			r.Invalid = cmp.Or(r.Invalid, err.Error())
		}
		m.matches = append(m.matches, m.compile(&r.Match))
	}
	return m
}

// Match returns the first rule that a request matches and its index, or -1 and nil. It allocates only for a
// path that is not in normal form, for escapes in a query, and for headers that rules ask for if one is repeated
// or there are more than eight.
func (m *Matcher) Match(method, requestTarget string, header Header) (index int, rule *Rule) {
	t := splitTarget(requestTarget)
	path := normalize(t.path)
	service, grpcMethod, isCall := splitCall(path)
	var (
		headerSpace, paramSpace [8]namedValue
		headers, params         []namedValue // nil until a rule needs them
	)
	for i := range m.matches {
		c := &m.matches[i]
		if c.method != "" && c.method != method || !c.path.accepts(path) {
			continue
		}
		if c.grpc && (!isCall || !c.service.accepts(service) || !c.grpcMethod.accepts(grpcMethod)) {
			continue
		}
		if headers == nil && len(c.headers) > 0 {
			headers = m.readHeaders(headerSpace[:0], header, t.host())
		}
		if params == nil && len(c.params) > 0 {
			params = m.readParams(paramSpace[:0], t.query)
		}
		if allAccept(c.headers, headers) && allAccept(c.params, params) {
			return i, &m.rules[i]
		}
	}
	return -1, nil
}

// splitCall reads the path of a gRPC call.
func splitCall(path string) (service, method string, ok bool) {
	service, method, _ = strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return service, method, service != "" && method != "" && !strings.Contains(method, "/")
}

// namedValue is a header or parameter of a request, by the number of its name.
type namedValue struct {
	name  int
	value string
}

func find(values []namedValue, name int) int {
	for i := range values {
		if values[i].name == name {
			return i
		}
	}
	return -1
}

// readHeaders appends the headers that some rule asks for. Unless host is empty, it replaces the Host header.
func (m *Matcher) readHeaders(values []namedValue, header Header, host string) []namedValue {
	var repeated map[int][]string // joined at the end, or a header of many lines would take quadratic time
	lower := make([]byte, 0, 64)
	for name, value, at := header.Field(0); at != 0; name, value, at = header.Field(at) {
		lower = appendLower(lower[:0], name)
		id, wanted := m.headers[string(lower)]
		if !wanted || host != "" && string(lower) == "host" {
			continue
		}
		if find(values, id) < 0 {
			values = append(values, namedValue{id, value})
			continue
		}
		if repeated == nil {
			repeated = map[int][]string{}
		}
		repeated[id] = append(repeated[id], value)
	}
	for id, more := range repeated {
		separator := ","
		if cookie, ok := m.headers["cookie"]; ok && id == cookie { // HTTP/2 splits it: RFC 9113, section 8.2.3
			separator = "; "
		}
		values[find(values, id)].value += separator + strings.Join(more, separator)
	}
	if id, wanted := m.headers["host"]; wanted && host != "" {
		values = append(values, namedValue{id, host})
	}
	return values
}

func appendLower(b []byte, s string) []byte {
	for i := range len(s) {
		c := s[i]
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		b = append(b, c)
	}
	return b
}

// readParams appends the first value of each parameter that some rule asks for.
func (m *Matcher) readParams(values []namedValue, query string) []namedValue {
	for rest := strings.TrimPrefix(query, "?"); rest != ""; {
		var param string
		param, rest, _ = strings.Cut(rest, "&")
		name, value, _ := strings.Cut(param, "=")
		if id, wanted := m.params[unescapeQuery(name)]; wanted && find(values, id) < 0 {
			values = append(values, namedValue{id, unescapeQuery(value)})
		}
	}
	return values
}

func unescapeQuery(s string) string { return unescape(strings.ReplaceAll(s, "+", " ")) }

type compiledMatch struct {
	method              string
	path                condition
	headers, params     []condition
	grpc                bool
	service, grpcMethod condition
}

func (m *Matcher) compile(match *Match) compiledMatch {
	c := compiledMatch{
		method: match.Method, path: compileText(match.Path), service: compileText(match.GRPCService), grpcMethod: compileText(match.GRPCMethod),
		grpc: match.GRPCService != Text{} || match.GRPCMethod != Text{},
	}
	if strings.HasPrefix(match.Path.Value, "/") {
		switch match.Path.Type {
		case Exact:
			c.path.text = normalize(match.Path.Value)
		case Prefix:
			c.path = condition{kind: pathPrefix, text: prefixOf(match.Path)}
		case Regexp:
		}
	}
	for _, h := range match.Headers {
		c.headers = append(c.headers, compileNamed(m.headers, strings.ToLower(h.Name), h.Text))
	}
	for _, p := range match.Query {
		c.params = append(c.params, compileNamed(m.params, p.Name, p.Text))
	}
	return c
}

type conditionKind uint8

const (
	anything conditionKind = iota
	exactText
	pathPrefix
	expression
)

// condition is a compiled Text.
type condition struct {
	kind conditionKind
	// text is the value or, of an expression, the literal with which all its matches begin.
	text   string
	regexp *regexp.Regexp
	name   int // of a header or parameter
}

func compileText(t Text) condition {
	if t.Type == Exact {
		return condition{kind: exactText, text: t.Value}
	}
	if t.Type == Regexp {
		if whole, err := compileRegexp(t.Value); err == nil {
			return condition{kind: expression, text: literalPrefix(t.Value), regexp: whole}
		}
	}
	return condition{}
}

// literalPrefix compiles the expression without anchors, since regexp finds few prefixes behind one.
func literalPrefix(expr string) (prefix string) {
	if bare, err := regexp.Compile(expr); err == nil {
		prefix, _ = bare.LiteralPrefix()
	}
	return prefix
}

func compileNamed(names map[string]int, name string, t Text) condition {
	if _, known := names[name]; !known {
		names[name] = len(names)
	}
	c := compileText(t)
	c.name = names[name]
	return c
}

func (c *condition) accepts(s string) bool {
	switch c.kind {
	case exactText:
		return s == c.text
	case pathPrefix:
		return hasPathPrefix(s, c.text)
	case expression:
		return strings.HasPrefix(s, c.text) && c.regexp.MatchString(s)
	case anything:
	}
	return true
}

func allAccept(conditions []condition, values []namedValue) bool {
	for i := range conditions {
		if at := find(values, conditions[i].name); at < 0 || !conditions[i].accepts(values[at].value) {
			return false
		}
	}
	return true
}
