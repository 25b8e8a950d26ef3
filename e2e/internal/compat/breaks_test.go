//go:build compat

package compat_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// deliberateBreak is a change of the latest release's interfaces from which users gain.
type deliberateBreak struct {
	// check is the test that finds it, and pattern matches what that reports.
	check, pattern string
	// step is text of its upgrade step in the changelog.
	step string
}

// deliberateBreaks are those since the latest release. An entry looks like this:
//
//	{"TestCommandsAndFlags", `^causeway-gateway --old-flag( default)? is gone$`, "Remove `--old-flag`"}
func deliberateBreaks() []deliberateBreak {
	return []deliberateBreak{}
}

// reportUnlisted fails the test for each break that is not deliberate, and for each deliberate one that it has not found.
func reportUnlisted(t *testing.T, breaks []string) {
	t.Helper()
	for _, b := range deliberateBreaks() {
		if b.check != t.Name() {
			continue
		}
		before := len(breaks)
		if breaks = slices.DeleteFunc(breaks, regexp.MustCompile(b.pattern).MatchString); len(breaks) == before {
			t.Errorf("nothing matches %s: delete it from deliberateBreaks", b.pattern)
		}
	}
	report(t, breaks)
}

func TestDeliberateBreaksHaveAnUpgradeStep(t *testing.T) {
	_, unreleased, _ := strings.Cut(string(read(t, today, "CHANGELOG.md")), "\n## Unreleased\n")
	unreleased, _, _ = strings.Cut(unreleased, "\n## ")
	_, steps, _ := strings.Cut(unreleased, "\n### Before you upgrade\n")
	for _, b := range deliberateBreaks() {
		if !strings.Contains(steps, b.step) {
			t.Errorf("the changelog's steps before the next upgrade lack %q", b.step)
		}
	}
}
