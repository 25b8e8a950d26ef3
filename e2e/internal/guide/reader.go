package guide

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/internal/polltest"
)

// outputTimeout is how long a block that only reads may take to print what the page shows.
const outputTimeout = time.Minute

// changes finds the commands that must not be repeated.
var changes = regexp.MustCompile(` (apply|create|patch|set|label|annotate|delete|drain|undrain|undo|run|init|grow|rotate|remove|upgrade|leave) `)

// functions finds the definitions of shell functions, on one line or up to a closing brace on a line of its own.
var functions = regexp.MustCompile(`(?ms)^\w+\(\) \{([^\n]*; \}|.*?^\})\n`)

// Reader runs shell blocks one after another, as in one terminal.
type Reader struct {
	Dir string
	Env []string
	// Timeout bounds one run of a block.
	Timeout time.Duration
	// Start starts a shell; (*exec.Cmd).Start does it on this host.
	Start func(*exec.Cmd) error

	definitions string // the variables and functions of the blocks so far
}

// Run runs a block that changes something once. It repeats one that only reads until it prints what the page shows,
// since the change before it takes a moment to arrive everywhere. It returns the standard output and error.
func (r *Reader) Run(ctx context.Context, b Block) (string, error) {
	if strings.HasPrefix(b.Text, "export ") {
		r.definitions += b.Text
		return "", nil
	}
	var (
		printed string
		err     error
	)
	polltest.Within(outputTimeout, func() bool {
		if printed, err = r.shell(ctx, b.Text); err == nil {
			err = b.Check(printed)
		}
		return err == nil || changes.MatchString(b.Text) || ctx.Err() != nil
	})
	if err != nil {
		return printed, fmt.Errorf("line %d: %w\n%s\n%s", b.Line, err, b.Text, printed)
	}
	r.definitions += strings.Join(functions.FindAllString(b.Text, -1), "")
	return printed, nil
}

// shell runs a script up to its first failure.
func (r *Reader) shell(ctx context.Context, script string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	var printed bytes.Buffer
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", r.definitions+script) //nolint:gosec // the repository's own pages
	cmd.Dir, cmd.Env = r.Dir, r.Env
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &printed, &printed, time.Second
	if err := r.Start(cmd); err != nil {
		return "", err
	}
	err := cmd.Wait()
	return printed.String(), err
}
