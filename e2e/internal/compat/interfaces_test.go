//go:build compat

package compat_test

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var write = flag.Bool("write", false, "write testdata/interfaces from the latest release")

// interfaceOf is what derive finds in the latest release. That takes a build of the release and has the same result every
// time, so a short run reads the result from a file. Any other run checks the file.
func interfaceOf[T facts | documents](t *testing.T, name string, derive func(t *testing.T, tree string) T) T {
	t.Helper()
	const remedy = "run `hack/compat.sh -args -write`, and commit the result"
	r := latest(t)
	file := filepath.Join("testdata/interfaces", filepath.Base(r.data), name+".json")
	if *write {
		text, err := json.MarshalIndent(derive(t, r.tree), "", " ")
		must(t, err)
		must(t, os.MkdirAll(filepath.Dir(file), 0o750))
		must(t, os.WriteFile(file, append(text, '\n'), 0o600))
	}
	if _, err := os.Stat(file); err != nil {
		t.Fatalf("%v: %s", err, remedy)
	}
	var kept T
	must(t, json.Unmarshal(read(t, file), &kept))
	if testing.Short() || *write {
		return kept
	}
	derived := derive(t, r.tree)
	if diff := cmp.Diff(kept, derived); diff != "" {
		t.Errorf("%s (-) is not what the release has (+): %s\n%s", file, remedy, diff)
	}
	return derived
}
