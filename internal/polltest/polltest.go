// Package polltest waits in tests for a condition that nothing announces.
//
// It is public because the tests of every top-level directory use it. Only the test's own goroutine may call it.
package polltest

import (
	"testing"
	"time"
)

// The pause between two looks starts short, for conditions in memory, and grows for those that cost a request.
const firstPause, longestPause = time.Millisecond, 100 * time.Millisecond

// A look that is slow, such as a run of kubectl, is followed by a rest three times as long, up to this limit.
// Otherwise a test that only waits would take most of a core.
const longestRest = 300 * time.Millisecond

// Await looks until ok says yes. It ends the test after a minute, which is enough on a busy machine.
func Await(t testing.TB, what string, ok func() bool) {
	t.Helper()
	AwaitFor(t, time.Minute, what, ok)
}

// AwaitFor is Await with another limit.
func AwaitFor(t testing.TB, limit time.Duration, what string, ok func() bool) {
	t.Helper()
	if !Within(limit, ok) {
		t.Fatalf("waited %s in vain for %s", limit, what)
	}
}

// Eventually looks until check finds no trouble, which it says with "". It ends the test with the last trouble.
func Eventually(t testing.TB, limit time.Duration, check func() string) {
	t.Helper()
	var trouble string
	if !Within(limit, func() bool { trouble = check(); return trouble == "" }) {
		t.Fatalf("after %s: %s", limit, trouble)
	}
}

// Within reports whether ok said yes before the limit had passed.
func Within(limit time.Duration, ok func() bool) bool {
	began := time.Now()
	for looked := began; !ok(); looked = time.Now() {
		waited := time.Since(began)
		if waited > limit {
			return false
		}
		time.Sleep(max(firstPause, min(waited/10, longestPause), min(3*time.Since(looked), longestRest)))
	}
	return true
}
