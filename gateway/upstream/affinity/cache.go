package affinity

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

// keepFromCaches returns the changes that keep a response with a session's cookie out of shared caches, which would give its pod to
// all users. It returns nil for a response that is meant for those caches, and so goes without the cookie. One with a cookie of
// the pod may begin a login, and always gets the session's.
func keepFromCaches(method string, status int, h httprule.Header, podSetsCookie bool) *httprule.HeaderChanges {
	if status == http.StatusSwitchingProtocols {
		return &httprule.HeaderChanges{}
	}
	control := directivesOf(strings.Join(values(h, "cache-control"), ","))
	set, forCDN := keepFromCDNs(h)
	shared := forCDN || control.invite(values(h, "expires"))
	read := method == http.MethodGet || method == http.MethodHead
	switch {
	case control.forbid(), !read && !shared:
	case read && !podSetsCookie && (shared || status == http.StatusNotModified): // a cache adds a 304's header to what it has stored
		return nil
	default:
		set = append(set, httprule.Field{Name: "Cache-Control", Value: control.replace("private", "public", "s-maxage", "private")})
	}
	return &httprule.HeaderChanges{Set: set}
}

// keepFromCDNs rewrites the headers that take the place of Cache-Control at the caches that know them. They keep their other
// directives, such as that for ESI. invited says whether one of them has asked for the response to be stored.
func keepFromCDNs(h httprule.Header) (set httprule.Fields, invited bool) {
	for name, value, next := h.Field(0); next != 0; name, value, next = h.Field(next) {
		switch lower := strings.ToLower(name); {
		case lower == "x-accel-expires":
			set, invited = append(set, httprule.Field{Name: name, Value: "0"}), invited || value != "0" && value != "off"
		case lower == "surrogate-control", lower == "akamai-cache-control", strings.HasSuffix(lower, "cdn-cache-control"):
			d := directivesOf(value)
			set = append(set, httprule.Field{Name: name, Value: d.replace("no-store", "public", "s-maxage", "max-age", "no-store")})
			invited = invited || !d.forbid() && d.invite(nil)
		}
	}
	return set, invited
}

// directives are those of Cache-Control, or of a header like it.
type directives []string

// directivesOf splits a line at the commas outside of quotes.
func directivesOf(line string) (all directives) {
	for start, end, quoted := 0, 0, false; end <= len(line); end++ {
		if end < len(line) && (quoted || line[end] != ',') {
			quoted = quoted != (line[end] == '"')
			continue
		}
		if d := strings.TrimSpace(line[start:end]); d != "" {
			all = append(all, d)
		}
		start = end + 1
	}
	return all
}

// forbid says whether no shared cache may store the response.
func (all directives) forbid() bool {
	return slices.ContainsFunc(all, func(d string) bool { return strings.EqualFold(d, "private") || strings.EqualFold(d, "no-store") })
}

// invite says whether the response is public, or stays fresh for some time. expires are the values of its Expires.
func (all directives) invite(expires []string) bool {
	hasAge := false
	for _, d := range all {
		name, seconds, _ := strings.Cut(strings.ToLower(d), "=")
		isAge := name == "max-age" || name == "s-maxage"
		if hasAge = hasAge || isAge; name == "public" || isAge && strings.Trim(seconds, `0"`) != "" {
			return true
		}
	}
	return !hasAge && slices.ContainsFunc(expires, func(text string) bool {
		at, err := http.ParseTime(text)
		return err == nil && at.After(time.Now())
	})
}

// replace returns a line that has first in place of the directives with some names.
func (all directives) replace(first string, names ...string) string {
	line := []string{first}
	for _, d := range all {
		if name, _, _ := strings.Cut(strings.ToLower(d), "="); !slices.Contains(names, name) {
			line = append(line, d)
		}
	}
	return strings.Join(line, ", ")
}
