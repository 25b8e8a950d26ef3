//go:build compat

package compat_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestGoAPI(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		report(t, apiBreaks(t, "github.com/causeway-mesh/causeway", r.tree, today))
	})
}

// apiBreaks are the incompatible changes that apidiff finds between two trees of a module.
func apiBreaks(t *testing.T, module, was, now string) []string {
	t.Helper()
	apidiff, err := filepath.Abs(filepath.Join(today, "bin/apidiff"))
	must(t, err)
	exported := filepath.Join(t.TempDir(), "api")
	run(t, was, apidiff, "-m", "-w", exported, module)
	// It exits with 0 whatever it finds.
	reported := slices.Sorted(strings.Lines(run(t, now, apidiff, "-m", "-incompatible", exported, module)))
	return followAliases(t, module, was, now, reported)
}

func TestGoAPIBreaksAreCaught(t *testing.T) {
	module := func(public, internal string) string {
		return tree(t, map[string]string{"go.mod": "module example.org/m\ngo 1.26", "p/p.go": "package p;" + public, "internal/q/q.go": "package q;" + internal})
	}
	was := module(`const Annotation = "a"; type T struct{ A int }; func F(int) {}`, "func G() {}")
	added := module(`const Annotation = "a"; type T struct{ A, B int }; func F(int) {}; func H() {}`, "")
	broken := module(`const Annotation = "b"; type T struct{ B int }; func F(string) {}`, "")
	wantBreaks(t, apiBreaks(t, "example.org/m", was, added))
	wantBreaks(t, apiBreaks(t, "example.org/m", was, broken), "Annotation: value changed", "F was", "T.A: removed")
}
