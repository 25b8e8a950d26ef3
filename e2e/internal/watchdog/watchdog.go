// Package watchdog ends a test that hangs. The -timeout of `go test` covers all tests of a package together, so in a
// suite that takes an hour, a hang would go unnoticed for as long.
package watchdog

import (
	"fmt"
	"runtime/debug"
	"testing"
	"time"
)

// Start ends the process with the stacks of all goroutines, unless t and the cleanups that it registers from now on
// are done within the limit. In a parallel test, call it after t.Parallel.
func Start(t testing.TB, limit time.Duration) {
	timer := time.AfterFunc(limit, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("%s has not ended after %s", t.Name(), limit))
	})
	t.Cleanup(func() { timer.Stop() })
}
