package httprule

import (
	"cmp"
	"slices"
	"strings"
)

// Matcher finds the rule that a request matches. It files each rule under one text that its requests must have,
// and evaluates only the rules that are filed under a text of the request.
type Matcher struct {
	rules   []Rule
	matches []compiledMatch
	// The headers, in lower case, and the parameters that some rule asks for.
	headers, params map[string]part
	// index has, by part and text, the positions of rules in ascending order. A path is filed as a prefix.
	index []map[string][]int
	// longestPath bounds the work for a path of many segments.
	longestPath int
}

// part numbers the parts of a request. Those from firstNamed on are headers and parameters.
type part int

const (
	pathPart part = iota
	grpcServicePart
	grpcMethodPart
	firstNamed
)

// NewMatcher prepares a port's rules, which are in the order of precedence. It marks a rule that fails Validate
// as Invalid. Such a rule ignores the conditions that cannot be evaluated, so that its requests do not reach a
// later one.
func NewMatcher(rules []Rule) *Matcher {
	m := &Matcher{rules: slices.Clone(rules), headers: map[string]part{}, params: map[string]part{}, index: make([]map[string][]int, firstNamed)}
	for i := range m.rules {
		r := &m.rules[i]
		if err := r.Validate(); err != nil {
			r.Invalid = cmp.Or(r.Invalid, err.Error())
		}
		m.matches = append(m.matches, m.compile(&r.Match))
		m.file(i)
	}
	return m
}

// file adds a rule to the index, under that of its texts which has the fewest rules so far.
func (m *Matcher) file(rule int) {
	c := &m.matches[rule]
	under, text := pathPart, c.path.text
	if c.path.kind == expression {
		text = text[:max(strings.LastIndexByte(text, '/'), 0)]
	}
	for _, other := range c.others {
		if other.kind == exactText && len(m.index[other.part][other.text]) <= len(m.index[under][text]) {
			under, text = other.part, other.text
		}
	}
	if m.index[under] == nil {
		m.index[under] = map[string][]int{}
	}
	if m.index[under][text] = append(m.index[under][text], rule); under == pathPart {
		m.longestPath = max(m.longestPath, len(text))
	}
}

// Match returns the first rule that a request matches and its index, or -1 and nil. It allocates only for a
// path that is not in normal form, for escapes in a query, for a repeated header that a rule asks for, and for
// more than six headers and parameters that rules ask for.
func (m *Matcher) Match(method, requestTarget string, header Header) (index int, rule *Rule) {
	t := splitTarget(requestTarget)
	path := normalize(t.path)
	values := readCall(make([]partValue, 0, 8), path)
	if len(m.headers) > 0 {
		values = m.readHeaders(values, header, t.host())
	}
	if len(m.params) > 0 {
		values = m.readParams(values, t.query)
	}
	first := len(m.rules)
	try := func(candidates []int) {
		for _, i := range candidates {
			if i < first && m.matches[i].accepts(method, path, values) {
				first = i
			}
		}
	}
	for end := range min(len(path), m.longestPath) + 1 {
		if end == len(path) || path[end] == '/' {
			try(m.index[pathPart][path[:end]])
		}
	}
	for _, v := range values {
		try(m.index[v.part][v.value])
	}
	if first == len(m.rules) {
		return -1, nil
	}
	return first, &m.rules[first]
}

// partValue is what a request has in one of its parts.
type partValue struct {
	part  part
	value string
}

func find(values []partValue, p part) int {
	for i := range values {
		if values[i].part == p {
			return i
		}
	}
	return -1
}

// readCall appends the service and method, if the path is that of a gRPC call.
func readCall(values []partValue, path string) []partValue {
	service, method, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if service == "" || method == "" || strings.Contains(method, "/") {
		return values
	}
	return append(values, partValue{grpcServicePart, service}, partValue{grpcMethodPart, method})
}

// readHeaders appends the headers that some rule asks for. Unless host is empty, it replaces the Host header.
func (m *Matcher) readHeaders(values []partValue, header Header, host string) []partValue {
	var repeated map[part][]string // joined at the end, or a header of many lines would take quadratic time
	lower := make([]byte, 0, 64)
	for name, value, at := header.Field(0); at != 0; name, value, at = header.Field(at) {
		lower = appendLower(lower[:0], name)
		id, wanted := m.headers[string(lower)]
		if !wanted || host != "" && string(lower) == "host" {
			continue
		}
		if find(values, id) < 0 {
			values = append(values, partValue{id, value})
			continue
		}
		if repeated == nil {
			repeated = map[part][]string{}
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
		values = append(values, partValue{id, host})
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
func (m *Matcher) readParams(values []partValue, query string) []partValue {
	for rest := strings.TrimPrefix(query, "?"); rest != ""; {
		var param string
		param, rest, _ = strings.Cut(rest, "&")
		name, value, _ := strings.Cut(param, "=")
		if id, wanted := m.params[unescapeQuery(name)]; wanted && find(values, id) < 0 {
			values = append(values, partValue{id, unescapeQuery(value)})
		}
	}
	return values
}

func unescapeQuery(s string) string { return unescape(strings.ReplaceAll(s, "+", " ")) }
