package federation

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// MaxHTTPReads bounds the entries of HTTPReads.
const MaxHTTPReads = 64

// HTTPReads are the gRPC calls and POSTs that a service's owner has declared to change nothing. It is never changed.
type HTTPReads struct{ Calls []HTTPRead }

// HTTPRead has either a gRPC service, with one or all of its methods, or the path of a POST.
type HTTPRead struct {
	Service string `json:",omitempty"`
	Method  string `json:",omitempty"`
	Path    string `json:",omitempty"`
	// Prefix also covers the paths below Path.
	Prefix bool `json:",omitempty"`
}

// ReadsOf is nil without calls.
func ReadsOf(calls []HTTPRead) *HTTPReads {
	if len(calls) == 0 {
		return nil
	}
	return &HTTPReads{calls}
}

// All returns the entries of r, which may be nil.
func (r *HTTPReads) All() []HTTPRead {
	if r == nil {
		return nil
	}
	return r.Calls
}

var (
	grpcName    = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.]{0,255}$`)
	readPath    = regexp.MustCompile(`^/[-A-Za-z0-9/._~!$&'()+,;=:@%]{0,255}$`)
	sessionName = regexp.MustCompile(`^[A-Za-z0-9][-A-Za-z0-9_.]{0,63}$`)
)

// Validate says why the entry could cover no call, or other calls than it means to.
func (r HTTPRead) Validate() error {
	switch {
	case (r.Service == "") == (r.Path == ""), r.Service == "" && r.Method != "", r.Path == "" && r.Prefix:
		return errors.New("a read needs either a gRPC service, with or without a method, or a path, with or without prefix")
	case r.Path != "" && !readPath.MatchString(r.Path):
		return fmt.Errorf("the read %.60q: write a path of up to 256 characters, without a query or a wildcard", r.Path)
	case r.Path == "" && (!grpcName.MatchString(r.Service) || r.Method != "" && !grpcName.MatchString(r.Method)):
		return fmt.Errorf("the read %.60q: write names of up to 256 characters, such as the service shop.v1.Catalog and the method Get", r)
	}
	return nil
}

// String is such as "shop.Catalog/Get" or "POST /search and below".
func (r HTTPRead) String() string {
	switch {
	case r.Prefix:
		return "POST " + r.Path + " and below"
	case r.Path != "":
		return "POST " + r.Path
	}
	return strings.TrimSuffix(r.Service+"/"+r.Method, "/")
}

// HTTPSession names the header or the cookie that tells the requests of one user. The zero value is no sessions.
type HTTPSession struct {
	Header string `json:",omitempty"`
	Cookie string `json:",omitempty"`
	// Secure, SameSite and Partitioned are attributes of the cookie. SameSite is Strict, Lax, None, or empty for no attribute.
	Secure      bool   `json:",omitempty"`
	SameSite    string `json:",omitempty"`
	Partitioned bool   `json:",omitempty"`
}

// CookieAttributes lists the attributes that the policy adds to the cookie, as Set-Cookie has them.
func (s HTTPSession) CookieAttributes() (attributes []string) {
	if s.Secure {
		attributes = append(attributes, "Secure")
	}
	if s.SameSite != "" {
		attributes = append(attributes, "SameSite="+s.SameSite)
	}
	if s.Partitioned {
		attributes = append(attributes, "Partitioned")
	}
	return attributes
}

// Validate checks that there is at most one name, that it can stand in a message, and that browsers accept the cookie.
func (s HTTPSession) Validate() error {
	switch {
	case s == HTTPSession{}:
	case s.Header != "" && s.Cookie != "", !sessionName.MatchString(s.Header + s.Cookie):
		return errors.New("a session needs either a header or a cookie, with a name of up to 64 letters, digits, dashes, dots and underscores")
	case s.Cookie == "" && len(s.CookieAttributes()) > 0:
		return errors.New("secure, sameSite and partitioned are attributes of a cookie: remove them from a session by header")
	case !slices.Contains([]string{"", "Strict", "Lax", "None"}, s.SameSite):
		return fmt.Errorf("the session's sameSite %.20q: write Strict, Lax or None", s.SameSite)
	case !s.Secure && (s.SameSite == "None" || s.Partitioned):
		return errors.New("browsers drop a cookie with sameSite None or partitioned unless it is secure: set secure to true")
	}
	return nil
}

// String is such as "the cookie route", and empty for the zero value.
func (s HTTPSession) String() string {
	switch {
	case s.Header != "":
		return "the header " + s.Header
	case len(s.CookieAttributes()) > 0:
		return "the cookie " + s.Cookie + " (" + strings.Join(s.CookieAttributes(), ", ") + ")"
	case s.Cookie != "":
		return "the cookie " + s.Cookie
	}
	return ""
}

// NeedsSessions says whether the policy declares reads or a session.
func (p HTTPPolicy) NeedsSessions() bool { return p.Reads != nil || p.Session != HTTPSession{} }
