package httprule

import (
	"reflect"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Rule is one match of a route's rule, with what that rule does. A route's rule with several matches becomes
// several Rules of one Name, since each match has its own place in the order of precedence.
type Rule struct {
	// Name identifies it in metrics and explanations: the route's kind, the route's name, and the rule's name
	// or index, as in "HTTPRoute/orders/reads".
	Name  string
	Match Match `json:",omitzero"`
	// Invalid, unless empty, says why the rule cannot be applied. Its requests get status 500.
	Invalid string `json:",omitempty"`
	// Filters apply before those of the backend.
	Filters Filters `json:",omitzero"`
	// Backends share the requests by weight. If none has weight and Filters has no Redirect, they get status 500.
	Backends []Backend `json:",omitempty"`
	// Timeout runs from a request's head to the end of its response, over all tries. BackendTimeout bounds one
	// try, also to the end of its response. With 0 the rule sets none.
	Timeout        time.Duration `json:",omitempty"`
	BackendTimeout time.Duration `json:",omitempty"`
}

// Equal says whether two lists hold the same rules in the same order.
func Equal(a, b []Rule) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || reflect.DeepEqual(a, b))
}

// Pick draws a backend by weight, given a uniformly random number. It returns nil if none has weight.
func (r *Rule) Pick(random uint64) *Backend {
	var total uint64
	for i := range r.Backends {
		total += uint64(r.Backends[i].Weight)
	}
	if total == 0 {
		return nil
	}
	at, i := random%total, 0
	for ; at >= uint64(r.Backends[i].Weight); i++ {
		at -= uint64(r.Backends[i].Weight)
	}
	return &r.Backends[i]
}

// Match holds conditions that a request must all meet. The zero Match accepts every request.
type Match struct {
	// Path is the only condition that may have the type Prefix.
	Path Text `json:",omitzero"`
	// Method is compared exactly; empty is any.
	Method string `json:",omitempty"`
	// Headers have names in any letter case. The lines of a repeated header are joined with commas.
	Headers []NamedText `json:",omitempty"`
	// Query is compared with the decoded parameters. Of a repeated parameter, the first counts.
	Query []NamedText `json:",omitempty"`
	// GRPCService and GRPCMethod are compared with the two segments of a path /service/method.
	GRPCService Text `json:",omitzero"`
	GRPCMethod  Text `json:",omitzero"`
}

// MatchType says how a Text is compared. Its values are spelled as in Gateway API.
type MatchType string

// The types of comparison. All are case-sensitive.
const (
	Exact MatchType = "Exact"
	// Prefix compares whole segments of a path, and ignores the value's trailing slash.
	Prefix MatchType = "PathPrefix"
	// Regexp has the syntax of RE2, and must match the whole text.
	Regexp MatchType = "RegularExpression"
)

// Text is a condition on a string. The zero Text is no condition.
type Text struct {
	Type  MatchType
	Value string
}

// NamedText is a condition on a header or query parameter, which must be present.
type NamedText struct {
	Name string
	Text
}

// Backend is an imported port that gets a share of a rule's requests. Its own rules are not applied.
type Backend struct {
	// Port may be zero if Invalid is set.
	Port   federation.ServicePort `json:",omitzero"`
	Weight uint32
	// Invalid, unless empty, says why it cannot be called. Its share gets status 500.
	Invalid string  `json:",omitempty"`
	Filters Filters `json:",omitzero"`
}

// Filters change a request and its response, or answer it.
type Filters struct {
	RequestHeaders  HeaderChanges `json:",omitzero"`
	ResponseHeaders HeaderChanges `json:",omitzero"`
	// Redirect answers the request in place of a backend. It excludes Rewrite.
	Redirect *Redirect `json:",omitempty"`
	// Rewrite always starts from the client's path: a backend's Path or Host replaces the rule's.
	Rewrite Rewrite  `json:",omitzero"`
	Mirrors []Mirror `json:",omitempty"`
}

// HeaderChanges are applied in the order Remove, Set, Add. Names have any letter case.
type HeaderChanges struct {
	Remove []string `json:",omitempty"`
	// Set replaces all values of a header, and Add appends one to them.
	Set Fields `json:",omitempty"`
	Add Fields `json:",omitempty"`
}

// IsZero says whether there is no change.
func (c *HeaderChanges) IsZero() bool { return len(c.Remove)+len(c.Set)+len(c.Add) == 0 }

// Field is one line of a header.
type Field struct{ Name, Value string }

// Fields is a list of header lines.
type Fields []Field

// Field implements Header.
func (f Fields) Field(at int) (name, value string, next int) {
	if at >= len(f) {
		return "", "", 0
	}
	return f[at].Name, f[at].Value, at + 1
}

// Header is the header of a request, as a Matcher reads it.
type Header interface {
	// Field returns the line at a position, and the position of the next. The first position is 0. Behind the
	// last line, next is 0.
	Field(at int) (name, value string, next int)
}

// Redirect describes a Location by what differs from the request's URL.
type Redirect struct {
	// Status is 301, 302, 303, 307 or 308.
	Status int
	// Scheme is http, https or empty.
	Scheme string `json:",omitempty"`
	Host   string `json:",omitempty"`
	// Port 0 is the default port of Scheme or, without one, the port that the client has called.
	Port uint16     `json:",omitempty"`
	Path PathChange `json:",omitzero"`
}

// Rewrite changes what a backend is asked for. The zero Rewrite changes nothing.
type Rewrite struct {
	Host string     `json:",omitempty"`
	Path PathChange `json:",omitzero"`
}

// PathChange replaces a path and keeps the query. The zero PathChange changes nothing.
type PathChange struct {
	Type  PathChangeType
	Value string
}

// PathChangeType says what a PathChange replaces. Its values are spelled as in Gateway API.
type PathChangeType string

// The types of a PathChange.
const (
	ReplaceFullPath PathChangeType = "ReplaceFullPath"
	// ReplacePrefix needs a Match whose Path has the type Prefix.
	ReplacePrefix PathChangeType = "ReplacePrefixMatch"
)

// Mirror is an imported port that gets copies of requests. An invalid mirror is left out of its rule.
type Mirror struct {
	Port federation.ServicePort
	// Numerator of Denominator requests are copied. Denominator is at least 1.
	Numerator, Denominator uint32
}

// Samples says whether a request is copied, given a uniformly random number.
func (m *Mirror) Samples(random uint64) bool {
	return m.Denominator > 0 && random%uint64(m.Denominator) < uint64(m.Numerator)
}
