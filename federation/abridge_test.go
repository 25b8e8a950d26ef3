package federation_test

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAbridgeCountsWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ items, separator, want string }{
		{"", ", ", ""},
		{"a b", ", ", "a, b"},
		{"a b c d e", ", ", "a, b and 3 more"},
		{"a b c", "; ", "a; b; and 1 more"},
	} {
		if got := federation.Abridge(strings.Fields(c.items), c.separator, 2); got != c.want {
			t.Errorf("%q: got %q, want %q", c.items, got, c.want)
		}
	}
}
