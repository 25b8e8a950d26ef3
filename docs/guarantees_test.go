package docs_test

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	tableHead  = regexp.MustCompile(`(?m)^\|.*\n\|---.*\n`)
	citedTest  = regexp.MustCompile("`((?:Test|Fuzz)[A-Z][^`]*)`")
	listedTest = regexp.MustCompile(`(?m)^ +(Test\S+)$`)
	testBody   = regexp.MustCompile(`(?ms)^func ((?:Test|Fuzz)\w+)\((?:[^\n]*\}$|.*?^\})`)
	longOnly   = regexp.MustCompile("\\| Long suite only: `make ")
	// CI does not build the files with these tags.
	unbuilt = regexp.MustCompile(`(?m)^//go:build .*\b(bench|record|ignore)\b`)
	// A test that skips itself unless it is given a flag or a variable.
	optIn = regexp.MustCompile(`if [^\n]*(?:\*\w+ ==|!\*\w|[eE]nv\()[^\n]*\{\s*t\.Skip`)
	// The scenarios of `make faults-fast`.
	faultInCI = regexp.MustCompile(`\{row: (\d+), name: "([^"]+)", fast: true`)
)

// ciTests knows which tests .ci/run runs.
type ciTests struct {
	// sources has, for each test that CI builds, the source of its package's tests, with underscores for spaces.
	sources map[string]string
	long    []string // of hack/suites
	faults  []string
}

func readCITests(t *testing.T) (*repository, ciTests) {
	t.Helper()
	r, err := readRepository(os.DirFS(".."))
	if err != nil {
		t.Fatal(err)
	}
	ci := ciTests{sources: map[string]string{}}
	packages := map[string]string{}
	for name, source := range r.sources {
		// The modules in hack/, and the packages below e2e/kind, have targets of their own.
		if dir := path.Dir(name); strings.HasSuffix(name, "_test.go") && !unbuilt.MatchString(source) && !strings.HasPrefix(dir, "hack/") && !strings.HasPrefix(dir, "e2e/kind/") {
			packages[dir] += source
		}
	}
	for _, source := range packages {
		underscored := strings.ReplaceAll(source, " ", "_")
		for _, test := range testBody.FindAllStringSubmatch(source, -1) {
			if !optIn.MatchString(test[0]) {
				ci.sources[test[1]] += underscored
			}
		}
	}
	for _, listed := range listedTest.FindAllStringSubmatch(r.sources["hack/suites"], -1) {
		ci.long = append(ci.long, listed[1])
	}
	for _, s := range faultInCI.FindAllStringSubmatch(packages["e2e/faults"], -1) {
		ci.faults = append(ci.faults, "TestFaults/row_"+s[1]+":_"+strings.ReplaceAll(s[2], " ", "_"))
	}
	return r, ci
}

// builds reports whether the test exists, and its package has the name of each of its subtests.
func (ci ciTests) builds(name string) bool {
	parts := strings.Split(name, "/")
	source, ok := ci.sources[parts[0]]
	return ok && !slices.ContainsFunc(parts[1:], func(part string) bool { return !strings.Contains(source, `"`+part+`"`) })
}

func (ci ciTests) runs(name string) bool {
	skipped := slices.ContainsFunc(ci.long, func(long string) bool { return strings.HasPrefix(name+"/", long+"/") })
	return slices.Contains(ci.faults, name) || ci.builds(name) && !skipped
}

func TestEveryGuaranteeNamesATestThatCIRuns(t *testing.T) {
	r, ci := readCITests(t)
	rows := 0
	for row := range strings.Lines(tableHead.ReplaceAllString(r.sources["docs/design/guarantees.md"], "")) {
		if !strings.HasPrefix(row, "|") {
			continue
		}
		rows++
		_, part, hasPart := strings.Cut(row, "CI has a part: ")
		if !hasPart {
			if longOnly.MatchString(row) {
				continue
			}
			part = row
		}
		if !slices.ContainsFunc(citedTest.FindAllStringSubmatch(part, -1), func(cited []string) bool { return ci.runs(cited[1]) }) {
			t.Errorf("CI runs no test that this row names; name one, or say that only a long suite shows it:\n%s", row)
		}
	}
	if rows == 0 {
		t.Error("the page has no table")
	}

	t.Run("the lists of hack/suites name tests that exist", func(t *testing.T) {
		for _, name := range ci.long {
			if !ci.builds(name) {
				t.Errorf("there is no test %s", name)
			}
		}
	})
	t.Run("each way of not running is recognized", func(t *testing.T) {
		for name, why := range map[string]string{
			"TestNowhere":       "it does not exist",
			"TestTrust/nowhere": "its subtest does not exist",
			"TestGrow":          "a long suite lists it",
			"TestTrust/access":  "a long suite lists its subtest",
			"TestBenchPromote":  "it has a build tag",
			"TestAGatewayInACgroupShedsAndIsNotKilled":      "it needs a flag",
			"TestFaults/row_28:_failover_target_overloaded": "it is no fast row",
		} {
			if ci.runs(name) {
				t.Errorf("%s counts as run, though %s", name, why)
			}
		}
	})
}
