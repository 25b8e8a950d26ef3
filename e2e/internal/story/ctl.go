package story

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/internal/polltest"
)

// commandLimit bounds one run of a command. It is more than any --timeout in the stories.
const commandLimit = 5 * time.Minute

// Ctl runs causewayctl in one cluster. What the command has printed is in out, or in the text of err.
//
// Its methods take a command that is split at spaces, and texts that the command must all print. They return out.
type Ctl func(ctx context.Context, args ...string) (out string, err error)

// With adds arguments to every command. They may have spaces.
func (c Ctl) With(more ...string) Ctl {
	return func(ctx context.Context, args ...string) (string, error) { return c(ctx, slices.Concat(args, more)...) }
}

// ending is the exit codes that a story accepts.
type ending struct {
	name    string
	accepts func(code int) bool
}

func exitWith(want int) ending {
	return ending{fmt.Sprint("the exit code ", want), func(code int) bool { return code == want }}
}

var (
	failure   = ending{"a failure", func(code int) bool { return code > 0 }}
	anyEnding = ending{"any exit code", func(int) bool { return true }}
)

// Run runs a command once. It must succeed.
func (c Ctl) Run(t testing.TB, command string, texts ...string) string {
	t.Helper()
	return c.once(t, exitWith(0), command, texts)
}

// Exits runs a command once. It must end with the code.
func (c Ctl) Exits(t testing.TB, code int, command string, texts ...string) string {
	t.Helper()
	return c.once(t, exitWith(code), command, texts)
}

// Fails runs a command once. It must fail.
func (c Ctl) Fails(t testing.TB, command string, texts ...string) string {
	t.Helper()
	return c.once(t, failure, command, texts)
}

// Await repeats a read until it succeeds with the texts.
func (c Ctl) Await(t testing.TB, read string, texts ...string) string {
	t.Helper()
	return c.poll(t, exitWith(0), read, texts)
}

// AwaitFailure repeats a read until it fails with the texts.
func (c Ctl) AwaitFailure(t testing.TB, read string, texts ...string) string {
	t.Helper()
	return c.poll(t, failure, read, texts)
}

// AwaitText repeats a read until it prints the texts, whatever its exit code.
func (c Ctl) AwaitText(t testing.TB, read string, texts ...string) string {
	t.Helper()
	return c.poll(t, anyEnding, read, texts)
}

func (c Ctl) once(t testing.TB, want ending, command string, texts []string) string {
	t.Helper()
	out, trouble := c.try(t, want, command, texts)
	if trouble != "" {
		t.Fatal(trouble)
	}
	return out
}

func (c Ctl) poll(t testing.TB, want ending, read string, texts []string) (out string) {
	t.Helper()
	if !isRead(read) {
		t.Fatalf("causewayctl %s may change something, so it is not polled: wait for what it needs, and then run it once", read)
	}
	polltest.Eventually(t, waitLimit, func() (trouble string) {
		out, trouble = c.try(t, want, read, texts)
		return trouble
	})
	return out
}

// try works in a test's cleanup too, where its context has ended.
func (c Ctl) try(t testing.TB, want ending, command string, texts []string) (out, trouble string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), commandLimit)
	defer cancel()
	out, err := c(ctx, strings.Fields(command)...)
	if !want.accepts(ExitCode(err)) {
		return out, fmt.Sprintf("causewayctl %s: %v, want %s:\n%s", command, err, want.name, out)
	}
	if missing := lacks(out+Trouble(err), texts); missing != "" {
		return out, fmt.Sprintf("causewayctl %s: %s", command, missing)
	}
	return out, ""
}

// reads are the commands that change nothing.
var reads = []string{
	"check", "dns check", "drill report", "explain", "latency", "plan", "policy list", "rollout history", "rollout status",
	"simulate", "status", "store status", "token list", "trust status", "version",
}

func isRead(command string) bool {
	words := strings.Fields(command)
	return slices.Contains(words, "--preview") || slices.ContainsFunc(reads, func(read string) bool {
		return strings.HasPrefix(strings.Join(words, " ")+" ", read+" ")
	})
}
