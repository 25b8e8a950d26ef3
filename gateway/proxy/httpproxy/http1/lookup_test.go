package http1

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

func TestFieldsAreFoundInAnyCaseAndAfterEdits(t *testing.T) {
	h, err := ParseRequest("GET / HTTP/1.1\r\nUSER-agent: curl\r\n\r\n")
	if err != nil {
		t.Fatal(err)
	}
	if got := h.Get("user-agent") + h.Get("expect"); got != "curl" {
		t.Errorf("as parsed: got %q", got)
	}
	for _, edited := range []*Head{h.With("Expect", "more"), h.Edit(&httprule.HeaderChanges{Add: httprule.Fields{{Name: "Expect", Value: "more"}}})} {
		if got := edited.Get("expect"); got != "more" {
			t.Errorf("%q: got %q", edited.Raw, got)
		}
	}
}
