//go:build linux

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	steadyTests = `package a
import "testing"
func wait() int { return 1 }
func rig() int { return wait() }
func TestUsesTheRig(t *testing.T) { rig() }
func TestOther(t *testing.T) {}
`
	// orderedTests fail if the second comes first.
	orderedTests = `package c
import "testing"
var prepared bool
func TestFirst(t *testing.T) { prepared = true }
func TestSecond(t *testing.T) { if !prepared { t.Fail() } }
`
)

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// enterRepository commits a module in which b imports a, and c stands alone.
func enterRepository(t *testing.T) options {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod": "module m\ngo 1.27\n", "a/a.go": "package a\n", "a/a_test.go": steadyTests, "c/c_test.go": orderedTests,
		"b/b.go": "package b\nimport _ \"m/a\"\n", "b/b_test.go": "package b\n",
	} {
		write(t, name, text)
	}
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", "git init -q && git add . && git -c user.name=t -c user.email=t@example.org -c commit.gpgsign=false commit -qm first").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return options{among: []string{"m/a", "m/b", "m/c"}, base: "HEAD", jobs: 2, loads: []load{idle}}
}

func TestAChangeSelectsTheTestsThatItTouches(t *testing.T) {
	for name, c := range map[string]struct {
		file, text string
		want       []target
	}{
		"a page":     {"README.md", "text", nil},
		"a helper":   {"a/a_test.go", strings.Replace(steadyTests, "return 1", "return 2", 1), []target{{"./a", "^(TestUsesTheRig)$", testsChanged}}},
		"a new test": {"b/new_test.go", "package b\nimport \"testing\"\nfunc TestNew(*testing.T) {}\n", []target{{"./b", "^(TestNew)$", testsChanged}}},
		"code":       {"a/a.go", "package a\nvar N int\n", []target{{"./a", "", codeChanged}, {"./b", "", importsChanged}}},
		"test data":  {"c/testdata/case.txt", "text", []target{{"./c", "", codeChanged}}},
	} {
		t.Run(name, func(t *testing.T) {
			o := enterRepository(t)
			write(t, c.file, c.text)
			if got, err := findTargets(t.Context(), o); err != nil || !slices.Equal(got, c.want) {
				t.Errorf("got %v, %v; want %v", got, err, c.want)
			}
		})
	}
}

func TestAFailureComesWithTheSeedThatRepeatsIt(t *testing.T) {
	r := runner{options: enterRepository(t), targets: []target{{"./c", "", codeChanged}}, tmp: t.TempDir(), load: idle}
	r.binaries, r.tallies = map[string]func() (string, error){}, make([]tally, 1)
	run := func() {
		if err := r.runNext(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for range 64 {
		if run(); len(r.failures) > 0 {
			break
		}
	}
	var report strings.Builder
	if err := r.report(&report); err == nil || !strings.Contains(report.String(), "make stress PACKAGES=./c LOAD=idle RUN='^(TestSecond)$'") {
		t.Fatalf("%v:\n%s", err, &report)
	}
	r.seed = r.failures[0].seed
	for range 8 {
		run()
	}
	if len(r.failures) != 9 {
		t.Errorf("%d of 8 runs with the seed %d have failed", len(r.failures)-1, r.seed)
	}
}

func TestTimeIsSharedByCloseness(t *testing.T) {
	r := runner{targets: []target{{closeness: importsChanged}, {closeness: importsChanged}, {closeness: testsChanged}}, tallies: make([]tally, 3)}
	for range 700 {
		r.tallies[r.next()].spent += time.Minute
	}
	for i, want := range []time.Duration{50, 50, 600} {
		if got := r.tallies[i].spent / time.Minute; got < want-2 || got > want+2 {
			t.Errorf("target %d had %d of 700 minutes, want %d", i, got, want)
		}
	}
}
