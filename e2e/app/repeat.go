package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
)

// repeat runs a program on a schedule until ctx ends, and prints the same lines as drive. The
// program's output, without quotes, says who has answered.
func repeat(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("repeat", flag.ContinueOnError)
	every := flags.Duration("every", 200*time.Millisecond, "pause between scheduled moments")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() == 0 {
		return errors.New("repeat takes a program and its arguments")
	}
	recorder := &load.Recorder{
		Every: *every, Timeout: attemptTimeout,
		Do: func(ctx context.Context) (string, error) {
			out, err := exec.CommandContext(ctx, flags.Arg(0), flags.Args()[1:]...).CombinedOutput() //nolint:gosec // the program is this client's argument
			if err != nil {
				return "", fmt.Errorf("%w: %s", err, out)
			}
			return strings.Trim(string(out), "\"\n"), nil
		},
		OnResult: func(r load.Result) { fmt.Println(load.Line(r)) },
	}
	recorder.Run(ctx)
	return nil
}
