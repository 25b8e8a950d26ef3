//go:build compat

package compat_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation/identity/identitytest"
)

// Whose data e2e/mesh/record_test.go records.
const (
	recordedFederation = "demo"
	recordedCluster    = "eu-west"
	recordedDomain     = "mesh.example.org"
	recordedNamespace  = "causeway-system"
)

// stored is one kind of a release's data.
type stored struct {
	// name is that of the file, beside the data, with the facts that the release itself read.
	name string
	// open reads the data in a directory with the code of this tree.
	open func(t *testing.T, dir string) facts
	// holds are prefixes of facts that a recording must have.
	holds []string
}

func storedData() []stored {
	state := []string{".Members[", ".Exports[", ".Policies[", ".Rollouts[", ".Drains[", ".Drills[", ".DrillRuns["}
	return []stored{
		{"store", openStore, state},
		{"backup", openBackup, state},
		{"known", openKnown, state},
		{"table", openTable, []string{".Peers[", ".Routes[", ".Served["}},
	}
}

// unpacked is a copy of a release's data that may be written to.
func unpacked(t *testing.T, data string) string {
	t.Helper()
	if _, err := os.Stat(data); err != nil {
		t.Fatalf("%v: record the release's data with `hack/compat.sh record COMMIT`", err)
	}
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(data)))
	run(t, dir, "tar", "--no-same-owner", "-xzf", "files.tar.gz")
	return dir
}

func (s stored) expected(t *testing.T, dir string) facts {
	t.Helper()
	var f facts
	must(t, json.Unmarshal(read(t, dir, s.name+".facts.json"), &f))
	names := slices.Collect(maps.Keys(f))
	for _, prefix := range s.holds {
		if !slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) }) {
			t.Fatalf("the recorded %s has no %s…]: record it again", s.name, prefix)
		}
	}
	return f
}

// TestStoredData wants every field that a release read from its own data to be read the same today.
func TestStoredData(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		dir := unpacked(t, r.data)
		for _, s := range storedData() {
			t.Run(s.name, func(t *testing.T) { report(t, lost(s.expected(t, dir), s.open(t, dir))) })
		}
	})
}

// TestUnreadDataIsCaught has the readers skip values without an error, as they do when a
// signature does not verify.
func TestUnreadDataIsCaught(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		dir := unpacked(t, r.data)
		must(t, os.WriteFile(filepath.Join(dir, "roots.pem"), identitytest.NewCA(t, recordedDomain).Bundle(), 0o600))
		for _, s := range storedData()[:3] { // a table has no signature
			if breaks := lost(s.expected(t, dir), s.open(t, dir)); !slices.Contains(breaks, ".Members[eu-west].Region is gone") {
				t.Errorf("%s: no value can be verified, yet the breaks are %q", s.name, breaks)
			}
		}
	})
}
