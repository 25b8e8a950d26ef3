package watchdog_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/watchdog"
)

func TestAHungTestEndsWithItsStack(t *testing.T) {
	if os.Getenv("HANG") != "" {
		synctest.Test(t, func(t *testing.T) {
			watchdog.Start(t, time.Minute)
			hang(t)
		})
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run", t.Name())
	child.Env = append(os.Environ(), "HANG=1")
	out, err := child.CombinedOutput()
	for _, want := range []string{t.Name() + " has not ended after 1m0s", "watchdog_test.hang("} {
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("got %v, want a failure with %q:\n%s", err, want, out)
		}
	}
}

func hang(t *testing.T) { <-t.Context().Done() }
