package kind

import (
	"errors"
	"path/filepath"
	"testing"
)

func TestOnlyAResumedRunKnowsWhatPassedBefore(t *testing.T) {
	file := filepath.Join(t.TempDir(), "passed.txt")
	open := func(resume bool) *Progress {
		p, err := OpenProgress(file, resume)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	first := open(true) // without a file
	if err := errors.Join(first.Pass("A"), first.Pass("B"), first.Forget("A")); err != nil {
		t.Fatal(err)
	}
	if second := open(true); second.Passed("A") || !second.Passed("B") {
		t.Errorf("a resumed run has %q, want B alone", second.passed)
	}
	if open(false).Passed("B") || open(true).Passed("B") {
		t.Error("a new run left an older run's results in place")
	}
}
