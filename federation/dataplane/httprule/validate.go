package httprule

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// The limits of one imported port. Gateway API's CRDs bound the lists and strings within a rule.
const (
	// MaxRules bounds the number of Rules.
	MaxRules = 512
	// MaxSize bounds the sum of their Size.
	MaxSize = 256 << 10
)

// maxRegexpSize bounds a compiled expression's instructions, to which the time per matched byte is proportional.
const maxRegexpSize = 500

// Size is about how many bytes the rule adds to a table.
func (r *Rule) Size() int {
	m := &r.Match
	n := size(r.Name, r.Invalid, m.Path.Value, m.Method, m.GRPCService.Value, m.GRPCMethod.Value) + r.Filters.size()
	for _, c := range slices.Concat(m.Headers, m.Query) {
		n += size(c.Name, c.Value)
	}
	for i := range r.Backends {
		b := &r.Backends[i]
		n += size(b.Port.String(), b.Invalid) + b.Filters.size()
	}
	return n
}

func (f *Filters) size() int {
	n := size(f.Rewrite.Host, f.Rewrite.Path.Value) + size(f.RequestHeaders.Remove...) + size(f.ResponseHeaders.Remove...)
	for _, field := range slices.Concat(f.RequestHeaders.Set, f.RequestHeaders.Add, f.ResponseHeaders.Set, f.ResponseHeaders.Add) {
		n += size(field.Name, field.Value)
	}
	if f.Redirect != nil {
		n += size(f.Redirect.Scheme, f.Redirect.Host, f.Redirect.Path.Value)
	}
	for _, m := range f.Mirrors {
		n += size(m.Port.String())
	}
	return n
}

func size(texts ...string) (n int) {
	const framing = 8
	for _, text := range texts {
		n += framing + len(text)
	}
	return n
}

// Validate returns the first reason why a gateway would not apply the rule, in words for a route's author.
func (r *Rule) Validate() error {
	if err := r.Match.Validate(); err != nil {
		return err
	}
	if r.Timeout < 0 || r.BackendTimeout < 0 {
		return errors.New("a timeout is negative")
	}
	if err := r.Filters.Validate(&r.Match); err != nil {
		return err
	}
	for i := range r.Backends {
		if err := r.Backends[i].Filters.Validate(&r.Match); err != nil {
			return fmt.Errorf("backend %d: %w", i, err)
		}
	}
	return nil
}

// Validate returns the first condition that cannot be evaluated.
func (m *Match) Validate() error {
	if err := m.validatePath(); err != nil {
		return fmt.Errorf("path match: %w", err)
	}
	if m.Method != "" && !isToken(m.Method) {
		return fmt.Errorf("method match: %q is not a method", m.Method)
	}
	for _, c := range m.Headers {
		if !isToken(c.Name) {
			return fmt.Errorf("header match: %q is not a header's name", c.Name)
		}
		if isCallerHeader(c.Name) {
			return fmt.Errorf("header match: any client can send %s to its own gateway; use an AccessPolicy to tell callers apart", c.Name)
		}
		if err := c.validate(); err != nil {
			return fmt.Errorf("match of header %s: %w", c.Name, err)
		}
	}
	for _, c := range m.Query {
		if err := c.validate(); err != nil {
			return fmt.Errorf("match of query parameter %q: %w", c.Name, err)
		}
	}
	for _, t := range []Text{m.GRPCService, m.GRPCMethod} {
		if err := t.validate(); err != nil && t != (Text{}) {
			return fmt.Errorf("gRPC method match: %w", err)
		}
	}
	return nil
}

func (m *Match) validatePath() error {
	switch {
	case m.Path == Text{}:
		return nil
	case m.Path.Type == Exact || m.Path.Type == Prefix:
		return validatePath(m.Path.Value)
	}
	return m.Path.validate()
}

func (t Text) validate() (err error) {
	switch t.Type {
	case Exact:
	case Regexp:
		_, err = compileRegexp(t.Value)
	default:
		err = fmt.Errorf("the type %q is not supported here: use Exact or RegularExpression", t.Type)
	}
	return err
}

// compileRegexp returns an expression that matches only whole texts.
func compileRegexp(expr string) (*regexp.Regexp, error) {
	tree, err := syntax.Parse(expr, syntax.Perl)
	if err != nil {
		return nil, fmt.Errorf("%w; the syntax is that of RE2", err)
	}
	if program, err := syntax.Compile(tree.Simplify()); err != nil || len(program.Inst) > maxRegexpSize {
		return nil, fmt.Errorf("the expression compiles to more than %d instructions: shorten it, or use * or + in place of a counted repetition", maxRegexpSize)
	}
	return regexp.Compile(`^(?:` + tree.String() + `)$`) // expr itself might end within \Q
}

// Validate returns the first reason why the filters cannot be applied to the requests that m accepts.
func (f *Filters) Validate(m *Match) error {
	if err := f.RequestHeaders.validate(true); err != nil {
		return fmt.Errorf("RequestHeaderModifier: %w", err)
	}
	if err := f.ResponseHeaders.validate(false); err != nil {
		return fmt.Errorf("ResponseHeaderModifier: %w", err)
	}
	if err := f.Rewrite.validate(m); err != nil {
		return fmt.Errorf("URLRewrite: %w", err)
	}
	if f.Redirect != nil {
		if f.Rewrite != (Rewrite{}) {
			return errors.New("RequestRedirect and URLRewrite exclude each other: remove one")
		}
		if err := f.Redirect.validate(m); err != nil {
			return fmt.Errorf("RequestRedirect: %w", err)
		}
	}
	for _, mirror := range f.Mirrors {
		if mirror.Denominator == 0 || mirror.Numerator > mirror.Denominator {
			return fmt.Errorf("RequestMirror: %d/%d is not a fraction from 0 to 1", mirror.Numerator, mirror.Denominator)
		}
	}
	return nil
}

func (c *HeaderChanges) validate(request bool) error {
	for _, name := range c.Remove {
		if err := validateChangeable(name, request); err != nil {
			return err
		}
	}
	for _, f := range slices.Concat(c.Set, c.Add) {
		if err := validateChangeable(f.Name, request); err != nil {
			return err
		}
		if strings.ContainsFunc(f.Value, func(r rune) bool { return r < ' ' || r == 0x7f }) {
			return fmt.Errorf("the value of %s has a control character: remove it", f.Name)
		}
		if strings.Trim(f.Value, " ") != f.Value {
			return fmt.Errorf("the value of %s begins or ends with a space, which HTTP/2 forbids: remove it", f.Name)
		}
	}
	return nil
}

func validateChangeable(name string, request bool) error {
	if !isToken(name) {
		return fmt.Errorf("%q is not a header's name; to change a path or a host, use URLRewrite", name)
	}
	if isCallerHeader(name) {
		return fmt.Errorf("%s cannot be changed: the serving gateway sets it from the caller's identity", name)
	}
	switch foldName(name) {
	case "content-length", "transfer-encoding", "trailer", "expect":
		return fmt.Errorf("%s cannot be changed: it says how the body is sent", name)
	case "connection", "close", "keep-alive", "proxy-connection", "te", "upgrade", "http2-settings":
		return fmt.Errorf("%s cannot be changed: it belongs to one connection, not to the message", name)
	case "host":
		if request {
			return fmt.Errorf("%s can only be replaced: use set, or the hostname of URLRewrite", name)
		}
	}
	return nil
}

func isCallerHeader(name string) bool { return foldName(name) == "causeway-caller" }

// foldName spells a name as CGI and its heirs read it: they ignore the letter case, and take all punctuation
// for a hyphen.
func foldName(name string) string {
	return strings.Map(func(r rune) rune {
		if r < 0x80 && isAlphanumeric(byte(r)) { //nolint:gosec // ASCII
			return r
		}
		return '-'
	}, strings.ToLower(name))
}

func (r *Redirect) validate(m *Match) error {
	switch r.Status {
	case 301, 302, 303, 307, 308:
	default:
		return fmt.Errorf("the status %d is not supported: use 301, 302, 303, 307 or 308", r.Status)
	}
	if r.Scheme != "" && r.Scheme != "http" && r.Scheme != "https" {
		return fmt.Errorf("the scheme %q is not supported: use http or https", r.Scheme)
	}
	if !consistsOf(r.Host, "-.") {
		return fmt.Errorf("%q is not a host name: use letters, digits, hyphens and dots", r.Host)
	}
	return Rewrite{Path: r.Path}.validate(m)
}

// authority is the value of a Host header, or empty.
var authority = regexp.MustCompile(`^(([\w.-]+|\[[0-9A-Fa-f:.]+\])(:\d{1,5})?)?$`)

func (r Rewrite) validate(m *Match) error {
	if !authority.MatchString(r.Host) {
		return fmt.Errorf("%q is not a host name: use letters, digits, hyphens and dots, and at most a port after a colon", r.Host)
	}
	switch p := r.Path; {
	case p == PathChange{}:
		return nil
	case p.Type != ReplaceFullPath && p.Type != ReplacePrefix:
		return fmt.Errorf("the path type %q is not supported: use ReplaceFullPath or ReplacePrefixMatch", p.Type)
	case p.Type == ReplacePrefix && m.Path.Type != Prefix:
		return errors.New("ReplacePrefixMatch needs a path match of the type PathPrefix")
	case p.Value == "":
		return nil
	}
	return validatePath(r.Path.Value)
}

func validatePath(path string) error {
	if !strings.HasPrefix(path, "/") {
		return fmt.Errorf("the path %q does not begin with /", path)
	}
	for i := range len(path) {
		if _, escaped := unescapeAt(path, i); !escaped && !consistsOf(path[i:i+1], "-._~!$&'()*+,;=:@/") {
			return fmt.Errorf("the path %q has a character that must be escaped: write %%%02X", path, path[i])
		}
	}
	return nil
}

func isToken(s string) bool { return s != "" && consistsOf(s, "!#$%&'*+-.^_`|~") }

// consistsOf says whether s has only ASCII letters, digits and the given punctuation.
func consistsOf(s, punctuation string) bool {
	for i := range len(s) {
		if !isAlphanumeric(s[i]) && strings.IndexByte(punctuation, s[i]) < 0 {
			return false
		}
	}
	return true
}

func isAlphanumeric(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9' }
