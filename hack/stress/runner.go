//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// startCost is the time charged for a run when it begins, so that the next job prefers another target.
const startCost = 5 * time.Second

// runner shares the time among the targets.
type runner struct {
	options
	targets []target
	// tmp holds the test binaries, and is the tests' TMPDIR.
	tmp string

	mu       sync.Mutex
	load     load
	binaries map[string]func() (string, error)
	tallies  []tally // one for each target
	failures []failure
}

type tally struct {
	spent time.Duration
	// whole counts the runs that have ended by themselves, by the load at their end.
	whole  map[load]int
	begun  bool
	failed int
}

// runUntil keeps the jobs busy until a time, and then ends all that they have started.
func (r *runner) runUntil(ctx context.Context, end time.Time) (err error) {
	if r.tmp, err = os.MkdirTemp("", "stress"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, endOrphans(), os.RemoveAll(r.tmp)) }()
	if err := errors.Join(adoptOrphans(), os.Chmod(r.tmp, 0o755)); err != nil { //nolint:gosec // some tests run servers as another user
		return err
	}
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	r.load, r.binaries, r.tallies = r.loads[0], map[string]func() (string, error){}, make([]tally, len(r.targets))
	var all sync.WaitGroup
	all.Go(func() { r.loadMachine(ctx, time.Until(end)) })
	failed := make([]error, r.jobs)
	for job := range r.jobs {
		all.Go(func() {
			for ctx.Err() == nil {
				if err := r.runNext(ctx); err != nil && ctx.Err() == nil {
					failed[job] = err
					cancel()
				}
			}
		})
	}
	all.Wait()
	return errors.Join(failed...)
}

// loadMachine spins on every core during the busy part of the time, which is the last.
func (r *runner) loadMachine(ctx context.Context, limit time.Duration) {
	if r.loads[len(r.loads)-1] != busy {
		return
	}
	select {
	case <-ctx.Done():
		return
	case <-time.After(limit - limit/time.Duration(len(r.loads))):
	}
	r.mu.Lock()
	r.load = busy
	r.mu.Unlock()
	var loops sync.WaitGroup
	for range runtime.NumCPU() {
		loops.Go(func() { _ = exec.CommandContext(ctx, "sh", "-c", "while kill -0 $PPID; do :; done").Run() }) // it ends by a signal
	}
	loops.Wait()
}

// next picks the target that has had the least of its share of the time. r.mu is held.
func (r *runner) next() (best int) {
	peers := map[closeness]int{}
	for _, t := range r.targets {
		peers[t.closeness]++
	}
	used := func(i int) float64 {
		c := r.targets[i].closeness
		return (r.tallies[i].spent + startCost).Seconds() * float64(peers[c]) / float64(c)
	}
	for i := range r.targets {
		if used(i) < used(best) {
			best = i
		}
	}
	return best
}

// runNext runs one target once. Its error is no failure of a test.
func (r *runner) runNext(ctx context.Context) error {
	r.mu.Lock()
	i := r.next()
	t, tally := r.targets[i], &r.tallies[i]
	tally.spent += startCost
	if r.binaries[t.dir] == nil {
		r.binaries[t.dir] = sync.OnceValues(func() (string, error) { return r.build(ctx, t.dir, i) })
	}
	build := r.binaries[t.dir]
	r.mu.Unlock()
	binary, err := build()
	if err != nil {
		return err
	}

	seed, began := r.seed, time.Now()
	if seed == 0 {
		seed = 1 + rand.Int64N(1e9)
	}
	cmd := exec.CommandContext(ctx, binary, "-test.paniconexit0", "-test.timeout=15m", "-test.shuffle="+strconv.FormatInt(seed, 10), "-test.run="+t.run, "-test.skip="+r.skip) //nolint:gosec // our tests
	cmd.Dir, cmd.WaitDelay = t.dir, time.Second
	cmd.Env = append(cmd.Environ(), "TMPDIR="+r.tmp)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	tally.spent, tally.begun = tally.spent+time.Since(began), true
	cutShort := ctx.Err() != nil && !cmd.ProcessState.Exited()
	if !cutShort {
		if tally.whole == nil {
			tally.whole = map[load]int{}
		}
		tally.whole[r.load]++
	}
	if tests := failedTests(out); len(tests) > 0 || !cutShort && !cmd.ProcessState.Success() {
		tally.failed++
		return r.keep(failure{target: t, tests: tests, seed: seed, load: r.load}, out)
	}
	return nil
}

func (r *runner) build(ctx context.Context, dir string, number int) (string, error) {
	binary := filepath.Join(r.tmp, fmt.Sprint(number, "-", filepath.Base(dir), ".test"))
	cmd := exec.CommandContext(ctx, "nice", "go", "test", "-c", "-o", binary, dir) //nolint:gosec // a package of the repository
	cmd.Env, cmd.WaitDelay = append(cmd.Environ(), "TMPDIR="+r.tmp), time.Second
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building the tests of %s: %w\n%s", dir, err, out)
	}
	return binary, nil
}

// adoptOrphans makes this process the parent of the servers that a killed test leaves behind.
func adoptOrphans() error {
	const setChildSubreaper = 36 // PR_SET_CHILD_SUBREAPER
	if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0); errno != 0 {
		return fmt.Errorf("adopting the tests' servers: %w", errno)
	}
	return nil
}

// endOrphans kills this process's children, until those of the children have come and gone too.
func endOrphans() error {
	for ended := true; ended; {
		ended = false
		all, err := filepath.Glob("/proc/[0-9]*/status")
		if err != nil {
			return err
		}
		for _, file := range all {
			status, _ := os.ReadFile(file) //nolint:gosec // a process may be gone by now
			if pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file))); strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", os.Getpid())) {
				ended = true
				_ = syscall.Kill(pid, syscall.SIGKILL)
				_, _ = syscall.Wait4(pid, nil, 0, nil)
			}
		}
	}
	return nil
}
