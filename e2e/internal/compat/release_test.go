//go:build compat

package compat_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/version"
)

// today is the root of this tree.
const today = "../../.."

// firstRelease has no tokens, no built-in store, and no rules for HTTP.
const firstRelease = "101649424b0fa23c22bfe4398495c3f1c116fd79"

// release is one commit of hack/releases.
type release struct {
	tree string // its sources, with its commands in bin/ unless the run is short
	data string // what it stored
}

func releaseAt(t *testing.T, commit string) release {
	t.Helper()
	r := release{tree: filepath.Join(today, "bin/releases", commit), data: filepath.Join("testdata", commit[:7])}
	if _, err := os.Stat(r.tree); err != nil {
		t.Fatalf("%v: run `make compat`", err)
	}
	return r
}

func latest(t *testing.T) release {
	t.Helper()
	return releaseAt(t, version.Latest().Commit)
}

// eachRelease runs check as one subtest per release.
func eachRelease(t *testing.T, check func(*testing.T, release)) {
	t.Helper()
	for _, r := range version.Releases() {
		t.Run(r.Commit[:7], func(t *testing.T) { check(t, releaseAt(t, r.Commit)) })
	}
}

// report fails the test once for each break.
func report(t *testing.T, breaks []string) {
	t.Helper()
	for _, b := range breaks {
		t.Error(b)
	}
}

// wantBreaks fails unless there is one break for each of want, in order, that contains it.
func wantBreaks(t *testing.T, breaks []string, want ...string) {
	t.Helper()
	ok := len(breaks) == len(want)
	for i := 0; ok && i < len(want); i++ {
		ok = strings.Contains(breaks[i], want[i])
	}
	if !ok {
		t.Errorf("got the breaks %q, want %q", breaks, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path ...string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return data
}

// tree writes files, by path, into a new directory.
func tree(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o750))
		must(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return dir
}

// run returns the standard output of a program. Go builds as `make build` does, to share its cache.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-trimpath -buildvcs=false")
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return string(out)
}
