package httprule_test

import (
	"net/http"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

func TestOnlyWhatIsDeclaredIsARead(t *testing.T) {
	reads := []federation.HTTPRead{{Path: "/search", Prefix: true}, {Path: "/query"}, {Service: "shop.Catalog"}, {Service: "shop.Cart", Method: "Get"}}
	for target, want := range map[string]bool{
		"/search": true, "/search/": true, "/search/a?b=/../c": true, "/%73earch": true, "http://shop/query?x": true,
		"/shop.Catalog/List": true, "/shop.Cart/Get": true,
		"/search-and-delete": false, "/search/../pay": false, "/search/%2e%2E/pay": false, "/search/..%2Fpay": false, "/search/..;/pay": false,
		`/search/..\pay`: false, "/pay/../search": false, "/query/": false, "/Query": false, "/search%2Fa": false, "*": false, "": false,
		"/shop.Cart/GetAndClear": false, "/shop.Cart/Get/x": false, "/shop.CatalogAdmin/List": false, "/shop.Catalog/a/b": false,
	} {
		if got := httprule.IsRead(reads, http.MethodPost, target, true); got != want {
			t.Errorf("%q: %t", target, got)
		}
		if httprule.IsRead(reads, http.MethodPatch, target, true) || httprule.IsRead(reads[2:], http.MethodPost, target, false) {
			t.Errorf("%q is a read as a PATCH, or without gRPC", target)
		}
	}
}
