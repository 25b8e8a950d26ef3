//go:build bench

package gatewaybench

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

// cpuGroup is a cgroup that limits one proxy's CPU time as the kubelet does.
type cpuGroup struct {
	t       *testing.T
	dir     string
	unified bool // cgroups are of version 2
}

// newCPUGroup moves a proxy into a group without a limit, until the test ends.
func newCPUGroup(t *testing.T, p proxy) cpuGroup {
	t.Helper()
	root := cpuGroup{t: t, dir: "/sys/fs/cgroup/cpu"}
	if _, err := os.Stat(root.dir); err != nil {
		root.dir, root.unified = filepath.Dir(root.dir), true
	}
	dir, err := os.MkdirTemp(root.dir, "causeway")
	if err != nil {
		t.Skipf("this benchmark needs root and the CPU controller of cgroups: %v", err)
	}
	g := cpuGroup{t, dir, root.unified}
	g.write("cgroup.procs", strconv.Itoa(p.pid))
	t.Cleanup(func() {
		root.write("cgroup.procs", strconv.Itoa(p.pid))
		_ = os.Remove(dir)
	})
	return g
}

// limit sets a quota, with a period of 100 ms.
func (g cpuGroup) limit(millicores int) {
	if g.unified {
		g.write("cpu.max", fmt.Sprint(100*millicores, " 100000"))
	} else {
		g.write("cpu.cfs_quota_us", strconv.Itoa(100*millicores))
	}
}

// request sets the group's weight beside busy neighbours.
func (g cpuGroup) request(millicores int) {
	if g.unified {
		g.write("cpu.weight", strconv.Itoa(millicores/10))
	} else {
		g.write("cpu.shares", strconv.Itoa(millicores*1024/1000))
	}
}

func (g cpuGroup) write(name, value string) {
	if err := os.WriteFile(filepath.Join(g.dir, name), []byte(value), 0); err != nil {
		g.t.Error(err)
	}
}
