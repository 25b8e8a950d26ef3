package httprule_test

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

func replacePrefix(v string) httprule.Rewrite {
	return httprule.Rewrite{Path: httprule.PathChange{Type: httprule.ReplacePrefix, Value: v}}
}

func TestRewrites(t *testing.T) {
	full := httprule.PathChange{Type: httprule.ReplaceFullPath, Value: "/new"}
	for _, c := range []struct {
		prefix       string
		rewrite      httprule.Rewrite
		target, want string // "" is an error
	}{
		// The table of Gateway API's HTTPPathModifier.
		{"/foo", replacePrefix("/xyz"), "/foo/bar", "/xyz/bar"},
		{"/foo", replacePrefix("/xyz/"), "/foo/bar", "/xyz/bar"},
		{"/foo/", replacePrefix("/xyz"), "/foo/bar", "/xyz/bar"},
		{"/foo/", replacePrefix("/xyz/"), "/foo/bar", "/xyz/bar"},
		{"/foo", replacePrefix("/xyz"), "/foo", "/xyz"},
		{"/foo", replacePrefix("/xyz"), "/foo/", "/xyz/"},
		{"/foo", replacePrefix(""), "/foo/bar", "/bar"},
		{"/foo", replacePrefix(""), "/foo/", "/"},
		{"/foo", replacePrefix(""), "/foo", "/"},
		{"/foo", replacePrefix("/"), "/foo/", "/"},
		{"/foo", replacePrefix("/"), "/foo", "/"},

		{"/", replacePrefix("/xyz"), "/a?b=/../c", "/xyz/a?b=/../c"},
		{"/foo", replacePrefix("/xyz"), "/%66oo/a%2fb//c..", "/xyz/a%2Fb//c.."},
		{"/foo", replacePrefix("/xyz"), "/foo/../../foo/a", "/xyz/a"},
		{"/foo", replacePrefix("/xyz"), "/foo/..%2fsecret", ""},
		{"/foo", replacePrefix("/xyz"), "/foo/%2e%2e%5Csecret", ""},
		{"/foo", replacePrefix("/xyz"), "/foo/..;/secret", ""},
		{"/foo", replacePrefix("/xyz"), "http://h/foo/a?q", "http://h/xyz/a?q"},
		{"/", httprule.Rewrite{Path: full}, "/a/b?q", "/new?q"},
		{"/", httprule.Rewrite{Path: full}, "*", ""},
		{"/", httprule.Rewrite{Host: "other"}, "*", "*"},
		{"/", httprule.Rewrite{Host: "other"}, "/a/../%62", "/a/../%62"},
		{"/", httprule.Rewrite{Host: "other"}, "http://h?q", "/?q"},
	} {
		got, err := c.rewrite.Apply(&httprule.Match{Path: prefix(c.prefix)}, c.target)
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func TestLocations(t *testing.T) {
	for _, c := range []struct {
		redirect     httprule.Redirect
		target, host string
		port         uint16
		want         string // "" is an error
	}{
		{httprule.Redirect{Host: "example.org"}, "/a?q=1", "h", 80, "http://example.org/a?q=1"},
		{httprule.Redirect{Host: "example.org"}, "/a", "", 8080, "http://example.org:8080/a"},
		{httprule.Redirect{}, "/a", "h:15001", 8080, "http://h:8080/a"},
		{httprule.Redirect{Scheme: "https"}, "/a", "h:8080", 8080, "https://h/a"},
		{httprule.Redirect{Scheme: "http"}, "/a", "h:8080", 8080, "http://h/a"},
		{httprule.Redirect{Scheme: "https", Port: 80}, "/a", "h", 80, "https://h:80/a"},
		{httprule.Redirect{Scheme: "https", Port: 443}, "/a", "h", 80, "https://h/a"},
		{httprule.Redirect{Port: 443}, "/a", "[::1]:80", 80, "http://[::1]:443/a"},
		{httprule.Redirect{Path: replacePrefix("/").Path}, "/a//evil.example", "h", 80, "http://h//evil.example"},
		{httprule.Redirect{}, "http://real/a", "h", 80, "http://real/a"},
		{httprule.Redirect{}, "/a/b c\t\xff", "h", 80, "http://h/a/b%20c%09%FF"},
		{httprule.Redirect{}, "/a", "", 80, ""},
		{httprule.Redirect{}, "/a", "h@evil.example", 80, ""},
		{httprule.Redirect{}, "/a", "[::1", 80, ""},
		{httprule.Redirect{}, "*", "h", 80, ""},
	} {
		got, err := c.redirect.Location(&httprule.Match{Path: prefix("/a")}, c.target, c.host, c.port)
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}
