package version

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAVersionIsGivenItsReleaseNumber(t *testing.T) {
	const own = "20946e5e (20946e5e)"
	known := Releases()
	for reported, want := range map[string]string{
		"1016494 (1016494)":              "0.1.0",
		"31fdecf5 (31fdecf5)":            "0.2.0",
		"77b1f223-dirty (77b1f223)":      "after 0.3.0",
		"ours (" + known[2].Commit + ")": "0.3.0",
		"v1.2.3 (abcdef12)":              "1.2.3",
		"v1.2.3-4-gabcdef12 (abcdef12)":  "after 1.2.3",
		own:                              "after " + known[len(known)-1].Number,
		"abcdef12 (abcdef12)":            "",
		"dev":                            "",
		"":                               "",
	} {
		if got := Number(reported, own); got != want {
			t.Errorf("%q is release %q, want %q", reported, got, want)
		}
	}
}

func TestReleasesHaveOneNumberAndNoOtherUserPageNamesACommit(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name) //nolint:gosec // a file of the repository
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	const table = "../../CHANGELOG.md"
	pages := []string{"../../README.md", "../../SECURITY.md"}
	for _, pattern := range []string{"*.md", "guide/*.md", "reference/*.md"} {
		found, _ := filepath.Glob("../../docs/" + pattern) // the patterns are valid
		pages = append(pages, found...)
	}
	var lines strings.Builder
	for _, r := range Releases() {
		fmt.Fprintln(&lines, r.Commit, r.Number)
		if head := fmt.Sprintf("## %s\n\nCommit `%s`.", r.Number, r.Commit[:8]); !strings.Contains(read(table), head) {
			t.Errorf("%s has no section %q", table, head)
		}
		for _, page := range pages {
			if page != table && strings.Contains(read(page), r.Commit[:7]) {
				t.Errorf("%s names the commit %s: write \"release %s\"", page, r.Commit[:7], r.Number)
			}
		}
	}
	if got := read("../../hack/releases"); got != lines.String() {
		t.Errorf("hack/releases has\n%sand Releases() has\n%s", got, lines.String())
	}
}

func TestOnlyReleasesBeforeTheLatestAreOutdated(t *testing.T) {
	for reported, want := range map[string]bool{
		"ac1588cf (ac1588cf)": true, "v0.2.0-4-gabcdef12 (abcdef12)": true,
		"previous (" + Latest().Commit + ")": false, "abcdef12 (abcdef12)": false, "v1.2.3": false, "": false,
	} {
		if got := Outdated(reported); got != want {
			t.Errorf("%q is outdated: %t", reported, got)
		}
	}
}
