// Package resident reads the resident memory of processes for benchmarks.
package resident

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
)

var (
	peak      = regexp.MustCompile(`(?m)^VmHWM:\s+(\d+) kB`)
	anonymous = regexp.MustCompile(`(?m)^RssAnon:\s+(\d+) kB`)
)

// PeakMiB is the largest resident set that a process has had, its program text included.
func PeakMiB(pid int) (float64, error) { return read(pid, peak) }

// AnonymousMiB is the part of a process's resident set that no file backs, so that the kernel cannot reclaim it.
func AnonymousMiB(pid int) (float64, error) { return read(pid, anonymous) }

func read(pid int, line *regexp.Regexp) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	match := line.FindSubmatch(status)
	if match == nil {
		return 0, fmt.Errorf("process %d has ended", pid)
	}
	kib, err := strconv.ParseFloat(string(match[1]), 64)
	return kib / 1024, err
}
