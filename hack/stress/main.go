//go:build linux

// Command stress repeats the tests that a change touches, shuffled, first on an idle machine and then beside busy loops.
// `make stress` runs it from the repository's root, and docs/design/testing.md describes it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// load is what else the machine does during a run.
type load string

const (
	idle load = "idle"
	busy load = "busy"
)

type options struct {
	// among are the packages from which a change selects. packages, if there are any, run whole instead.
	among, packages []string
	base, run, skip string
	limit           time.Duration
	loads           []load
	jobs            int
	// seed is that of every shuffle; 0 draws one for each run.
	seed int64
}

func parseOptions() (options, error) {
	var o options
	among := flag.String("among", "", "packages from which a change selects")
	packages := flag.String("packages", "", "packages to run, whatever has changed")
	minutes := flag.Float64("minutes", 5, "time limit, with the builds")
	only := flag.String("load", "", "idle or busy; by default half the time each")
	flag.StringVar(&o.base, "base", "HEAD", "commit at which the change begins")
	flag.StringVar(&o.run, "run", "", "tests to run, as for go test")
	flag.StringVar(&o.skip, "skip", "", "tests to leave out, as for go test")
	flag.IntVar(&o.jobs, "jobs", max(4, runtime.NumCPU()), "runs at a time; most tests spend their time waiting")
	flag.Int64Var(&o.seed, "seed", 0, "order of the tests; by default another for each run")
	flag.Parse()
	o.among, o.packages, o.limit, o.loads = strings.Fields(*among), strings.Fields(*packages), time.Duration(*minutes*float64(time.Minute)), []load{idle, busy}
	switch {
	case o.limit <= 0 || o.jobs < 1:
		return o, errors.New("MINUTES and JOBS must be above 0")
	case slices.Contains(o.loads, load(*only)):
		o.loads = []load{load(*only)}
	case *only != "":
		return o, fmt.Errorf("LOAD is %q: say idle or busy, or leave it out for both", *only)
	}
	return o, nil
}

func main() {
	if err := stress(); err != nil {
		fmt.Fprintln(os.Stderr, "stress:", err)
		os.Exit(1)
	}
}

func stress() error {
	o, err := parseOptions()
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	end := time.Now().Add(o.limit)
	targets, err := findTargets(ctx, o)
	if err != nil {
		return err
	}
	if len(targets) == 0 {
		fmt.Printf("No test of `make test` is touched by the changes since %s. BASE= names another commit, and PACKAGES= the packages to run.\n", o.base)
		return nil
	}
	fmt.Printf("Repeating %d sets of tests until %s.\n", len(targets), end.Format(time.TimeOnly))
	r := runner{options: o, targets: targets}
	if err := r.runUntil(ctx, end); err != nil {
		return err
	}
	return errors.Join(r.report(os.Stdout), ctx.Err())
}
