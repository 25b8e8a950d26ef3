// Package timing tells a missed time from a broken rule. On a shared machine the first may be the machine's fault,
// so hack/test.sh may repeat its test once. Nothing else is ever repeated. The package also records what each chapter costs.
//
// A Meter's methods may be called from any goroutine.
package timing

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// listVariable names the file in which hack/test.sh collects the missed times of a first attempt.
const listVariable = "MISSED_TIMES"

// tick is the meter's resolution.
const tick = 10 * time.Millisecond

// Meter measures how long the machine keeps this process waiting.
type Meter struct {
	mu     sync.Mutex
	stalls []stall
}

type stall struct {
	ended  time.Time
	length time.Duration
}

// Start measures until the test ends.
func Start(t testing.TB) *Meter {
	m := &Meter{}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for last := time.Now(); t.Context().Err() == nil; {
			time.Sleep(tick)
			now := time.Now()
			if late := now.Sub(last) - tick; late > tick {
				m.mu.Lock()
				m.stalls = append(m.stalls, stall{now, late})
				m.mu.Unlock()
			}
			last = now
		}
	})
	return m
}

// Stall is the longest delay of a timer since a moment.
func (m *Meter) Stall(since time.Time) (longest time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.stalls {
		if s.ended.After(since) {
			longest = max(longest, s.length)
		}
	}
	return longest
}

// Missed reports that something which began at since has taken too long. In a first attempt under RERUN=1 it lists
// the test for a second one, and leaves the test's result to its other checks. Otherwise it fails the test.
func (m *Meter) Missed(t testing.TB, since time.Time, what string) {
	t.Helper()
	text := fmt.Sprintf("%s; the longest stall was %s", strings.Join(strings.Fields(what), " "), m.Stall(since).Round(time.Millisecond))
	list := os.Getenv(listVariable)
	if list == "" {
		t.Error(text)
	} else if err := add(list, t.Name(), text); err != nil {
		t.Errorf("%s; listing the test for a second attempt: %v", text, err)
	}
}

// add appends a line of the package's directory, the test and the text, with tabs between them.
func add(list, test, text string) error {
	dir, err := os.Getwd()
	if err != nil {
		return err
	}
	return appendLine(list, fmt.Sprintf("%s\t%s\t%s\n", dir, test, text))
}

func appendLine(path, line string) error {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY|os.O_CREATE, 0o600) //nolint:gosec // the test scripts name it
	if err != nil {
		return err
	}
	_, err = f.WriteString(line)
	return errors.Join(err, f.Close())
}
