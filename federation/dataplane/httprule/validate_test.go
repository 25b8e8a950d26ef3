package httprule_test

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

// Invariant 2.
func TestHeadersThatNoFilterChanges(t *testing.T) {
	for want, names := range map[string][]string{
		"how the body is sent": {"Content-Length", "content_length", "TRANSFER-ENCODING", "Trailer", "Expect"},
		"one connection":       {"Connection", "Keep-Alive", "Proxy-Connection", "TE", "Upgrade", "HTTP2-Settings"},
		"caller's identity":    {"Causeway-Caller", "causeway_caller", "Causeway.Caller"},
		"not a header's name":  {":path", ":authority", ":status", "", "a b", "a\r\nb", "a:", "\u212aeep-Alive"},
	} {
		for _, name := range names {
			field := httprule.Fields{{Name: name, Value: "1"}}
			for _, change := range []httprule.HeaderChanges{{Set: field}, {Add: field}, {Remove: []string{name}}} {
				for _, rule := range []httprule.Rule{
					{Filters: httprule.Filters{RequestHeaders: change}},
					{Backends: []httprule.Backend{{}, {Filters: httprule.Filters{ResponseHeaders: change}}}},
				} {
					if err := rule.Validate(); err == nil || !strings.Contains(err.Error(), want) {
						t.Errorf("%+v: %v", change, err)
					}
				}
			}
		}
	}
}

func TestValidationNamesTheCause(t *testing.T) {
	set := func(name, value string) httprule.Filters {
		return httprule.Filters{RequestHeaders: httprule.HeaderChanges{Set: httprule.Fields{{Name: name, Value: value}}}}
	}
	fullPath := func(v string) httprule.Filters {
		return httprule.Filters{Rewrite: httprule.Rewrite{Path: httprule.PathChange{Type: httprule.ReplaceFullPath, Value: v}}}
	}
	for want, rule := range map[string]httprule.Rule{
		"control character":        {Filters: set("a", "1\r\nContent-Length: 0")},
		"ends with a space":        {Filters: set("a", "1 ")},
		"hostname of URLRewrite":   {Filters: set("Host", "h")},
		"write %20":                {Filters: fullPath("/a HTTP/1.1")},
		"write %3F":                {Filters: fullPath("/a?b")},
		"write %25":                {Filters: fullPath("/a%2")},
		"does not begin with /":    {Filters: fullPath("@evil.example")},
		"not a host name":          {Filters: httprule.Filters{Rewrite: httprule.Rewrite{Host: "h\r\n"}}},
		"of the type PathPrefix":   {Match: httprule.Match{Path: exact("/a")}, Filters: httprule.Filters{Rewrite: replacePrefix("/b")}},
		"exclude each other":       {Filters: httprule.Filters{Redirect: &httprule.Redirect{Status: 302}, Rewrite: httprule.Rewrite{Host: "h"}}},
		"status 304":               {Filters: httprule.Filters{Redirect: &httprule.Redirect{Status: 304}}},
		`scheme "ftp"`:             {Filters: httprule.Filters{Redirect: &httprule.Redirect{Status: 302, Scheme: "ftp"}}},
		"3/2 is not a fraction":    {Filters: httprule.Filters{Mirrors: []httprule.Mirror{{Numerator: 3, Denominator: 2}}}},
		"negative":                 {BackendTimeout: -1},
		"RE2":                      {Match: httprule.Match{Path: regex("(?=a)")}},
		"500 instructions":         {Match: httprule.Match{Query: named("q", regex("[ab]{1000}"))}},
		`"PathPrefix" is not supp`: {Match: httprule.Match{GRPCService: prefix("/a")}},
		"is not a method":          {Match: httprule.Match{Method: "GET /"}},
		"use an AccessPolicy":      {Match: httprule.Match{Headers: named("Causeway-Caller", exact("x"))}},
	} {
		if err := rule.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for _, filters := range []httprule.Filters{set("Authorization", "Bearer a\u00e9"), set("a", ""), fullPath("/a%20b/:@"), fullPath("")} {
		if err := filters.Validate(&httprule.Match{}); err != nil {
			t.Error(err)
		}
	}
}
