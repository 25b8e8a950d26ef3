// Package story is the kit of the tests that play whole federations: on process clusters, on kind, under faults and through a restore.
//
// It owns how they run causewayctl, what they wait for, and what a chapter may leave behind. It leaves clusters to their
// harnesses. Only a test's own goroutine may call it.
//
// Invariants:
//  1. A command that changes something runs once. Only reads are polled.
//  2. A chapter that passes has left no drill, drain, hold or dead link.
package story

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/internal/polltest"
)

// waitLimit bounds every wait of the kit. It is generous, and no promise: a story that has one measures the time itself.
const waitLimit = 2 * time.Minute

// Must ends the test on an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Trouble is the text of an error, or "" for none, as polltest.Eventually wants it.
func Trouble(err error) string {
	if err != nil {
		return err.Error()
	}
	return ""
}

// ExitCode is that of a command that has ended with err, or -1 if it has not run to its end.
func ExitCode(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	} else if err != nil {
		return -1
	}
	return 0
}

// Contains fails the test unless a text has all the parts.
func Contains(t testing.TB, text string, parts ...string) {
	t.Helper()
	if trouble := lacks(text, parts); trouble != "" {
		t.Error(trouble)
	}
}

// AwaitText waits until what read returns has a part.
func AwaitText(t testing.TB, part string, read func() string) {
	t.Helper()
	polltest.Eventually(t, waitLimit, func() string { return lacks(read(), []string{part}) })
}

func lacks(text string, parts []string) string {
	var missing []string
	for _, part := range parts {
		if !strings.Contains(text, part) {
			missing = append(missing, part)
		}
	}
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("%q is missing in:\n%s", missing, text)
}
