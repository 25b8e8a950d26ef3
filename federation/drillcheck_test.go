package federation_test

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestACheckNamesNoHostAndSmugglesNoHeader(t *testing.T) {
	for path, valid := range map[string]bool{
		"/": true, "/cart?id=1&next=a%2Fb": true, "/caf%C3%A9": true,
		"": false, "*": false, "cart": false, "http://other/": false, "//other/": false, "@other/": false, "/%2Fother": false,
		"/a HTTP/1.1\r\nAuthorization: x": false, "/a?b\n": false, "/a?b c": false, "/a%0d%0aX:%20y": false, "/a#b": false,
		"/open/../admin": false, "/open/%2e%2e/admin": false, "/open/%252e%252e/admin": false, `/open\admin`: false,
		"/" + strings.Repeat("a", federation.MaxDrillCheckText): false,
	} {
		if err := (federation.DrillCheck{Method: federation.MethodGet, Path: path, Status: 200}).Validate(); valid != (err == nil) {
			t.Errorf("%q: %v", path, err)
		}
	}
	for _, c := range []federation.DrillCheck{
		{Method: "POST", Path: "/", Status: 200}, {Method: federation.MethodHead, Path: "/", Status: 200, Contains: "x"},
		{Method: federation.MethodGet, Path: "/", Status: 500}, {Method: federation.MethodGRPC, GRPCService: "a\nb"},
	} {
		if c.Validate() == nil {
			t.Errorf("%#v is valid", c)
		}
	}
}

func TestAnExportConsentsToItsOwnPathsOnly(t *testing.T) {
	paths, err := federation.ParseDrillPaths(" /ready,\r\n/items/* ")
	if err != nil {
		t.Fatal(err)
	}
	export := federation.Export{Properties: &federation.ServiceProperties{DrillPaths: paths, Check: federation.HealthCheck{Path: "/healthz"}, CheckPort: 80}}
	for path, want := range map[string]bool{"/ready": true, "/items/1?a=b": true, "/healthz": true, "/ready?drop=all": false, "/readyz": false, "/items": false, "/": false} {
		check := federation.DrillCheck{Method: federation.MethodGet, Port: 80, Path: path}
		if export.Consents(check) != want || (federation.Export{}).Consents(check) {
			t.Errorf("%s: want %t", path, want)
		}
	}
	for _, text := range []string{"ready", "*", strings.Repeat("/a,", federation.MaxDrillChecks+1)} {
		if paths, err := federation.ParseDrillPaths(text); err == nil || paths != nil {
			t.Errorf("%q allows %q", text, paths)
		}
	}
}
