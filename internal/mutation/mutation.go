// Package mutation breaks production code for the length of one build, so that a test can show that another test notices it.
//
// It is public because the tests of several top-level directories use it. It changes no file of the repository.
// Only the test's own goroutine may call it.
package mutation

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Edit replaces a text that must stand in a file exactly once. File is relative to the test's package.
type Edit struct{ File, Old, New string }

// Overlay writes the edited sources into a temporary directory, and returns the file for the go command's flag -overlay.
// It ends the test if an edit no longer fits the code.
func Overlay(t testing.TB, edits ...Edit) string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, replaced := t.TempDir(), map[string]string{}
	for i, e := range edits {
		original, err := filepath.Abs(e.File)
		must(err)
		source, edited := replaced[original]
		if !edited {
			source = original
		}
		text, err := os.ReadFile(filepath.Clean(source))
		must(err)
		if n := strings.Count(string(text), e.Old); n != 1 {
			t.Fatalf("%s has %d times, not once:\n%s", e.File, n, e.Old)
		}
		replaced[original] = filepath.Join(dir, fmt.Sprint(i, "_", filepath.Base(original)))
		must(os.WriteFile(replaced[original], []byte(strings.Replace(string(text), e.Old, e.New, 1)), 0o600)) //nolint:gosec // the test's own directory
	}
	text, err := json.Marshal(map[string]map[string]string{"Replace": replaced})
	must(err)
	overlay := filepath.Join(dir, "overlay.json")
	must(os.WriteFile(overlay, text, 0o600))
	return overlay
}
