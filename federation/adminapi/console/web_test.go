package console

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
)

func read(t *testing.T, name string) []byte {
	t.Helper()
	data, err := web.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestLibrariesAreAsPublished(t *testing.T) {
	const dir = "web/third_party/"
	names, _ := fs.Glob(web, dir+"*/*") // the pattern is valid
	var sums strings.Builder
	for _, name := range names {
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(read(t, name)), strings.TrimPrefix(name, dir))
	}
	if sums.String() != string(read(t, dir+"SHA256SUMS")) {
		t.Errorf("the libraries differ from SHA256SUMS: run hack/console-libraries.sh. They have\n%s", &sums)
	}
}

// Invariant 2, without a browser.
func TestEveryImportIsARelativePathToAnEmbeddedFile(t *testing.T) {
	reference := regexp.MustCompile(`(?m)(?:^(?:import|export) .* from |import\()'([^']+)'|(?:href|src)="([^"]+)"`)
	found := 0
	err := fs.WalkDir(web, "web", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.Contains(name, "third_party") {
			return err
		}
		for _, match := range reference.FindAllStringSubmatch(string(read(t, name)), -1) {
			found++
			target := match[1] + match[2]
			if _, err := fs.Stat(web, path.Join(path.Dir(name), target)); err != nil || path.IsAbs(target) {
				t.Errorf("%s refers to %s", name, target)
			}
		}
		return nil
	})
	if err != nil || found == 0 {
		t.Errorf("%d references found: %v", found, err)
	}
}
