package timing

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"
)

// timesVariable names the file in which hack/timed.sh collects what each package has cost.
const timesVariable = "TEST_TIMES"

// RecordCost adds a chapter's wall time and CPU time to that file when the chapter ends. The CPU time is the whole
// machine's, because a federation's processes serve all its chapters.
func RecordCost(t testing.TB) {
	path := os.Getenv(timesVariable)
	if path == "" {
		return
	}
	began := time.Now()
	before, beforeErr := busySeconds()
	t.Cleanup(func() {
		after, afterErr := busySeconds()
		line := fmt.Sprintf("%.1f %.1f %s\n", time.Since(began).Seconds(), after-before, t.Name())
		if err := errors.Join(beforeErr, afterErr, appendLine(path, line)); err != nil {
			t.Errorf("recording the chapter's cost: %v", err)
		}
	})
}

// busySeconds is the time that all cores have worked since the machine started.
func busySeconds() (float64, error) {
	const ticksPerSecond = 100 // of /proc/stat, on every architecture that Go supports
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	var user, nice, system, idle, iowait, irq, softirq float64
	_, err = fmt.Sscanf(string(stat), "cpu %f %f %f %f %f %f %f", &user, &nice, &system, &idle, &iowait, &irq, &softirq)
	return (user + nice + system + irq + softirq) / ticksPerSecond, err
}
