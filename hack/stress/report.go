//go:build linux

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
)

// logDir keeps the output of each failed run.
const logDir = "out/stress"

// failure is one run that has failed.
type failure struct {
	target
	// tests is empty after a crash, or a failure outside any test.
	tests []string
	seed  int64
	load  load
	log   string
}

var failLine = regexp.MustCompile(`(?m)^--- FAIL: (\S+)`)

func failedTests(out []byte) (tests []string) {
	for _, match := range failLine.FindAllSubmatch(out, -1) {
		tests = append(tests, string(match[1]))
	}
	slices.Sort(tests)
	return tests
}

// keep notes a failure, and writes its output to a file. r.mu is held.
func (r *runner) keep(f failure, out []byte) error {
	f.log = filepath.Join(logDir, fmt.Sprintf("%s-%s-%d.log", strings.ReplaceAll(filepath.Clean(f.dir), "/", "-"), f.load, f.seed))
	if !slices.ContainsFunc(r.failures, f.sameAs) {
		fmt.Printf("FAIL %s (%s): %s\n", f.dir, f.load, strings.Join(append(f.tests, "see "+f.log), ", "))
	}
	r.failures = append(r.failures, f)
	return errors.Join(os.MkdirAll(logDir, 0o750), os.WriteFile(f.log, out, 0o600))
}

func (f failure) sameAs(o failure) bool { return f.dir == o.dir && slices.Equal(f.tests, o.tests) }

// command repeats the tests that run selects, under the load of the failure.
func (f failure) command(run string) string {
	command := fmt.Sprintf("make stress PACKAGES=%s LOAD=%s", f.dir, f.load)
	if run != "" {
		command += " RUN='" + strings.ReplaceAll(run, "'", `'\''`) + "'"
	}
	return command
}

// report lists the runs of each target, and each kind of failure with the commands that repeat it.
func (r *runner) report(w io.Writer) error {
	var text strings.Builder
	table, ended, unfinished := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0), 0, []string(nil)
	_, _ = fmt.Fprintln(table, "\nIDLE\tBUSY\tFAILED\tPACKAGE") // a Builder has no errors
	for i, t := range r.targets {
		tally, name := r.tallies[i], t.dir
		if t.closeness == testsChanged {
			name += ", the changed tests"
		}
		if ended += tally.whole[idle] + tally.whole[busy]; len(tally.whole) == 0 {
			unfinished = append(unfinished, t.dir)
		}
		if tally.begun {
			_, _ = fmt.Fprintf(table, "%d\t%d\t%d\t%s\n", tally.whole[idle], tally.whole[busy], tally.failed, name)
		}
	}
	_ = table.Flush()
	if len(unfinished) > 0 {
		fmt.Fprintf(&text, "\nMINUTES= gives more time. No run has ended for: %s\n", strings.Join(unfinished, " "))
	}
	for i, f := range r.failures {
		if slices.ContainsFunc(r.failures[:i], f.sameAs) {
			continue
		}
		fmt.Fprintf(&text, "\n%s has failed: see %s\n", strings.Join(append([]string{f.dir}, f.tests...), " "), f.log)
		if len(f.tests) > 0 {
			fmt.Fprintf(&text, "  alone:        %s\n", f.command("^("+strings.Join(f.tests, "|")+")$"))
		}
		fmt.Fprintf(&text, "  in its order: %s SEED=%d\n", f.command(f.run), f.seed)
	}
	_, err := io.WriteString(w, text.String())
	switch {
	case len(r.failures) > 0:
		return fmt.Errorf("%d runs have failed", len(r.failures))
	case ended == 0:
		return errors.New("no run has ended in time: raise MINUTES")
	}
	return err
}
