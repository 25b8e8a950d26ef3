package docs_test

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// The README names a feature by a link into the manual, or by a command.
	featureLink    = regexp.MustCompile(`\]\(docs/([^)#]+)`)
	featureCommand = regexp.MustCompile(`causewayctl( [a-z]+)+\b[^/]`)
	// These packages run whole federations.
	storyPackages = []string{"e2e/mesh", "e2e/kind", "e2e/faults", "e2e/internal/restore"}
)

func TestEveryFeatureOfTheReadmeRunsEndToEndInCI(t *testing.T) {
	r, ci := readCITests(t)
	_, table, _ := strings.Cut(r.sources["docs/design/testing.md"], "\n## What CI plays\n")
	table, _, _ = strings.Cut(table, "\n#")
	promises, _, _ := strings.Cut(r.sources["README.md"], "\n## ")
	for _, link := range featureLink.FindAllStringSubmatch(promises, -1) {
		if !strings.Contains(table, "](../"+link[1]) {
			t.Errorf("the README links to %s, and \"What CI plays\" in testing.md does not", link[1])
		}
	}
	for _, command := range featureCommand.FindAllString(promises, -1) {
		if words := strings.Trim(strings.TrimPrefix(command, "causewayctl"), " `"); !strings.Contains(table, "`"+words+"`") {
			t.Errorf("the README has the command %q, and \"What CI plays\" in testing.md does not", words)
		}
	}
	for row := range strings.Lines(tableHead.ReplaceAllString(table, "")) {
		if !strings.HasPrefix(row, "|") {
			continue
		}
		cited := citedTest.FindAllStringSubmatch(row, -1)
		if len(cited) == 0 && !r.namesStageOfCI(row) {
			t.Errorf("this row names neither a test nor a stage of CI:\n%s", row)
		}
		for _, test := range cited {
			if !ci.runs(test[1]) || !r.isStory(test[1]) {
				t.Errorf("CI does not run %s on a whole federation", test[1])
			}
		}
	}
}

func (r *repository) isStory(test string) bool {
	top, _, _ := strings.Cut(test, "/")
	for name, source := range r.sources {
		if slices.Contains(storyPackages, path.Dir(name)) && strings.Contains(source, "\nfunc "+top+"(") {
			return true
		}
	}
	return false
}

func (r *repository) namesStageOfCI(row string) bool {
	for line := range strings.Lines(r.sources["hack/suites"]) {
		if fields := strings.Fields(line); len(fields) > 4 && fields[1] == "ci" && strings.Contains(row, "`make "+strings.Join(fields[4:], " ")+"`") {
			return true
		}
	}
	return false
}
