package httprule

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
)

// target is a request's target in its parts.
type target struct {
	origin string // "scheme://authority" of the absolute form
	path   string // begins with a slash, unless the target has no path
	query  string // with its question mark
}

func splitTarget(raw string) (t target) {
	raw, _, _ = strings.Cut(raw, "#")
	if at := strings.IndexByte(raw, '?'); at >= 0 {
		raw, t.query = raw[:at], raw[at:]
	}
	if strings.HasPrefix(raw, "/") {
		t.path = raw
	} else if scheme, rest, absolute := strings.Cut(raw, "://"); absolute && consistsOf(scheme, "+-.") {
		t.origin, t.path = raw, "/"
		if at := strings.IndexByte(rest, '/'); at >= 0 {
			t.origin, t.path = strings.TrimSuffix(raw, rest[at:]), rest[at:]
		}
	}
	return t
}

// host is the authority of a target in absolute form, which overrides the Host header.
func (t target) host() string {
	_, authority, _ := strings.Cut(t.origin, "://")
	return authority[strings.LastIndexByte(authority, '@')+1:]
}

// normalize returns the normal form of a path (invariant 3). It allocates only if that differs from the path.
func normalize(path string) string {
	path = normalizeEscapes(path)
	if !strings.Contains(path, "/./") && !strings.Contains(path, "/../") && !strings.HasSuffix(path, "/.") && !strings.HasSuffix(path, "/..") {
		return path
	}
	var kept []string
	dots := false
	for segment := range strings.SplitSeq(path[1:], "/") {
		if dots = segment == "." || segment == ".."; !dots {
			kept = append(kept, segment)
		} else if segment == ".." && len(kept) > 0 {
			kept = kept[:len(kept)-1]
		}
	}
	if dots {
		kept = append(kept, "")
	}
	return "/" + strings.Join(kept, "/")
}

// normalizeEscapes decodes unreserved characters and writes other escapes in upper case. It escapes a percent
// sign that begins no escape, which could otherwise form one with decoded characters.
func normalizeEscapes(path string) string {
	if !strings.Contains(path, "%") {
		return path
	}
	out := make([]byte, 0, 256)
	for i := 0; i < len(path); i++ {
		c, escaped := unescapeAt(path, i)
		if escaped {
			i += 2
		}
		if c == '%' || escaped && !isAlphanumeric(c) && strings.IndexByte("-._~", c) < 0 {
			out = appendEscape(out, c)
		} else {
			out = append(out, c)
		}
	}
	if string(out) == path {
		return path
	}
	return string(out)
}

func appendEscape(b []byte, c byte) []byte {
	const hex = "0123456789ABCDEF"
	return append(b, '%', hex[c>>4], hex[c&0xf])
}

// unescapeAt returns the byte that an escape at s[i] stands for, or s[i] if there is none.
func unescapeAt(s string, i int) (c byte, escaped bool) {
	if s[i] == '%' && i+2 < len(s) {
		if high, low := hexDigit(s[i+1]), hexDigit(s[i+2]); high < 16 && low < 16 {
			return high<<4 | low, true
		}
	}
	return s[i], false
}

// hexDigit returns 16 for a byte that is none.
func hexDigit(c byte) byte {
	switch {
	case '0' <= c && c <= '9':
		return c - '0'
	case 'a' <= c|0x20 && c|0x20 <= 'f':
		return (c | 0x20) - 'a' + 10
	}
	return 16
}

// unescape decodes all escapes, and leaves a malformed one as it is.
func unescape(s string) string {
	if !strings.Contains(s, "%") {
		return s
	}
	out := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		c, escaped := unescapeAt(s, i)
		if out = append(out, c); escaped {
			i += 2
		}
	}
	return string(out)
}

// prefixOf is a Prefix condition's value as it is compared.
func prefixOf(t Text) string { return strings.TrimRight(normalize(t.Value), "/") }

func hasPathPrefix(path, prefix string) bool {
	return (len(path) == len(prefix) || len(path) > len(prefix) && path[len(prefix)] == '/') && path[:len(prefix)] == prefix
}

var (
	errNoPath    = errors.New("the request's target has no path that the route could change")
	errTraversal = errors.New(`the path hides a ".." segment behind %2F, a backslash or a semicolon, so the route does not replace its prefix`)
	errHost      = errors.New("the route redirects to the request's host, which is missing or malformed: send a Host header")
)

func (c PathChange) path(m *Match, path string) (string, error) {
	switch {
	case path == "":
		return "", errNoPath
	case c.Type == ReplaceFullPath:
		return cmp.Or(c.Value, "/"), nil
	case c.Type != ReplacePrefix:
		return path, nil
	}
	rest := strings.TrimPrefix(normalize(path), prefixOf(m.Path))
	if hidesTraversal(rest) {
		return "", errTraversal
	}
	if rest == "" {
		return cmp.Or(c.Value, "/"), nil
	}
	return strings.TrimRight(c.Value, "/") + rest, nil
}

// hidesTraversal says whether some servers would find a ".." segment in a normalized path: those that decode
// %2F first, take a backslash for a slash, or strip a segment's parameters.
func hidesTraversal(path string) bool {
	if !strings.Contains(path, "..") {
		return false
	}
	for segment := range strings.FieldsFuncSeq(unescape(path), func(r rune) bool { return r == '/' || r == '\\' }) {
		if name, _, _ := strings.Cut(segment, ";"); name == ".." {
			return true
		}
	}
	return false
}

// Apply returns the target that a request gets in place of its own, which m has accepted. With a new Host that
// is in origin form, since an absolute target would override the host. An error is the client's fault.
func (r Rewrite) Apply(m *Match, requestTarget string) (string, error) {
	t := splitTarget(requestTarget)
	if r.Path == (PathChange{}) && (r.Host == "" || t.origin == "") {
		return requestTarget, nil
	}
	path, err := r.Path.path(m, t.path)
	if err != nil {
		return "", err
	}
	if r.Host != "" {
		t.origin = ""
	}
	return t.origin + path + t.query, nil
}

// Location returns the URL to which a request is redirected. m has accepted the request, host is its Host
// header, and port is the service port that it has called. An error is the client's fault.
func (r *Redirect) Location(m *Match, requestTarget, host string, port uint16) (string, error) {
	t := splitTarget(requestTarget)
	path, err := r.Path.path(m, t.path)
	if err != nil {
		return "", err
	}
	host = cmp.Or(r.Host, hostname(cmp.Or(t.host(), host)))
	if host == "" {
		return "", errHost
	}
	scheme, defaultPort := "http", uint16(80)
	if r.Scheme == "https" {
		scheme, defaultPort = r.Scheme, 443
	}
	if r.Scheme != "" {
		port = defaultPort
	}
	if port = cmp.Or(r.Port, port); port != defaultPort {
		host += ":" + strconv.Itoa(int(port))
	}
	return scheme + "://" + host + escapeInvisible(path+t.query), nil
}

// hostname returns an authority without its port, or "" if it is malformed.
func hostname(authority string) string {
	if rest, ipv6 := strings.CutPrefix(authority, "["); ipv6 {
		if address, _, closed := strings.Cut(rest, "]"); closed && address != "" && consistsOf(address, ":.") {
			return "[" + address + "]"
		}
		return ""
	}
	if name, _, _ := strings.Cut(authority, ":"); consistsOf(name, "-._") {
		return name
	}
	return ""
}

// escapeInvisible escapes all but visible ASCII. HTTP/2 lets spaces and tabs into a path.
func escapeInvisible(s string) string {
	out := make([]byte, 0, len(s))
	for i := range len(s) {
		if c := s[i]; c > ' ' && c < 0x7f {
			out = append(out, c)
		} else {
			out = appendEscape(out, c)
		}
	}
	return string(out)
}
