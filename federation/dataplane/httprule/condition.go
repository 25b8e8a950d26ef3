package httprule

import (
	"regexp"
	"strings"
)

// compiledMatch is a Match as a Matcher evaluates it.
type compiledMatch struct {
	method string
	path   condition
	// others are the conditions on parts that a request may lack.
	others []condition
}

func (m *Matcher) compile(match *Match) compiledMatch {
	c := compiledMatch{method: match.Method, path: compilePath(match.Path)}
	add := func(p part, t Text) {
		other := compileText(t)
		other.part = p
		c.others = append(c.others, other)
	}
	if match.GRPCService != (Text{}) {
		add(grpcServicePart, match.GRPCService)
	}
	if match.GRPCMethod != (Text{}) {
		add(grpcMethodPart, match.GRPCMethod)
	}
	for _, h := range match.Headers {
		add(m.partNamed(m.headers, strings.ToLower(h.Name)), h.Text)
	}
	for _, p := range match.Query {
		add(m.partNamed(m.params, p.Name), p.Text)
	}
	return c
}

// partNamed returns the number of a header or parameter, and gives it one if it is new.
func (m *Matcher) partNamed(names map[string]part, name string) part {
	if _, known := names[name]; !known {
		names[name] = part(len(m.index))
		m.index = append(m.index, nil)
	}
	return names[name]
}

func (c *compiledMatch) accepts(method, path string, values []partValue) bool {
	if c.method != "" && c.method != method || !c.path.accepts(path) {
		return false
	}
	for i := range c.others {
		if at := find(values, c.others[i].part); at < 0 || !c.others[i].accepts(values[at].value) {
			return false
		}
	}
	return true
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
	part   part
}

func compilePath(t Text) condition {
	switch rooted := strings.HasPrefix(t.Value, "/"); {
	case rooted && t.Type == Exact:
		return condition{kind: exactText, text: normalize(t.Value)}
	case rooted && t.Type == Prefix:
		return condition{kind: pathPrefix, text: prefixOf(t)}
	}
	return compileText(t)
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
