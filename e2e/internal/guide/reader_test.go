package guide_test

import (
	"os/exec"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/guide"
)

func TestALaterBlockHasTheFunctionsOfAnEarlierOne(t *testing.T) {
	t.Parallel()
	r := guide.Reader{Timeout: time.Minute, Start: (*exec.Cmd).Start}
	for _, block := range []struct{ text, want string }{
		{"say() { echo \"$1\"; }\ntwice() { # a comment\n  say $1\n  say $1\n}\nsay first\n", "first\n"},
		{"twice second\n", "second\nsecond\n"},
	} {
		if got, err := r.Run(t.Context(), guide.Block{Text: block.text}); err != nil || got != block.want {
			t.Fatalf("%q has printed %q: %v", block.text, got, err)
		}
	}
}
