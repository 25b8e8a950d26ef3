//go:build bench

package mesh_test

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/testbed"
)

var (
	idleFor = flag.Duration("idle-for", 30*time.Second, "how long the processes are watched")
	unused  = flag.Duration("idle-rest", 40*time.Second, "how long nobody uses them before that; paths stay active for 30 s")
)

// usage is what a process has used since it began.
type usage struct {
	cpu   time.Duration
	wakes int // voluntary context switches of all threads that live
}

var voluntary = regexp.MustCompile(`(?m)^voluntary_ctxt_switches:\s+(\d+)`)

func used(p *testbed.Process) usage {
	u := usage{cpu: p.CPU()}
	tasks, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", p.PID()))
	for _, task := range tasks {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/status", p.PID(), task.Name()))
		if m := voluntary.FindSubmatch(status); m != nil {
			n, _ := strconv.Atoi(string(m[1]))
			u.wakes += n
		}
	}
	return u
}

// TestBenchIdleProcesses: what Causeway's processes need of a core when no client comes
// and nothing changes.
func TestBenchIdleProcesses(t *testing.T) {
	s := newScene(t)
	time.Sleep(*unused)
	before := map[*testbed.Process]usage{}
	for _, p := range s.Processes() {
		before[p] = used(p)
		t.Logf("%s is process %d", p.Name, p.PID())
	}
	began := time.Now()
	time.Sleep(*idleFor)
	seconds := time.Since(began).Seconds()
	clusters := map[string]float64{}
	for _, p := range s.Processes() {
		now := used(p)
		percent := 100 * (now.cpu - before[p].cpu).Seconds() / seconds
		t.Logf("%-24s %.2f %% of a core, %.0f wake-ups/s", p.Name, percent, float64(now.wakes-before[p].wakes)/seconds)
		for name := range s.world.Clusters {
			if strings.HasPrefix(p.Name, name) {
				clusters[name] += percent
			}
		}
	}
	for name, percent := range clusters {
		fmt.Printf("idle_core_percent_%s %.3f %%\n", name, percent)
	}
}
