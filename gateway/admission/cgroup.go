package admission

import (
	"bufio"
	"bytes"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// group is what the kernel says of a container's memory. The zero value is no limit.
type group struct {
	used  uint64 // without file pages that the kernel drops by itself
	limit uint64 // 0 is none
}

// unlimited is from where on version 1's limit means that there is none.
const unlimited = 1 << 60

// controller is the files of one memory cgroup, below /sys/fs/cgroup.
type controller struct{ dir, limit, used, droppable string }

// controllers lists those that are there and may bound a process, of either version; own is its
// /proc/self/cgroup. That names the group of a service on a host. A container has its own at the top.
func controllers(root fs.FS, own string) (all []controller) {
	for line := range strings.Lines(own + "0::/\n0:memory:/") {
		_, line, _ = strings.Cut(strings.TrimSpace(line), ":")
		kind, dir, _ := strings.Cut(line, ":")
		c := controller{path.Join(".", dir), "memory.max", "memory.current", "inactive_file"}
		if kind != "" {
			c = controller{path.Join(kind, dir), "memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file"}
		}
		if _, err := fs.Stat(root, path.Join(c.dir, c.limit)); err == nil && !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	return all
}

// readGroup reads the first of them that has a limit. Where none has, it returns the zero value.
func readGroup(root fs.FS, all []controller) group {
	for _, c := range all {
		limit, ok := readNumber(root, path.Join(c.dir, c.limit))
		if !ok || limit == 0 || limit >= unlimited {
			continue
		}
		if used, ok := readNumber(root, path.Join(c.dir, c.used)); ok {
			return group{used: used - min(used, readStat(root, path.Join(c.dir, "memory.stat"), c.droppable)), limit: limit}
		}
	}
	return group{}
}

func readNumber(root fs.FS, name string) (uint64, bool) {
	b, err := fs.ReadFile(root, name)
	if err != nil {
		return 0, false
	}
	n, err := strconv.ParseUint(string(bytes.TrimSpace(b)), 10, 64) // "max" is no number
	return n, err == nil
}

// readStat is one line's figure; 0 if there is none.
func readStat(root fs.FS, name, key string) uint64 {
	b, err := fs.ReadFile(root, name)
	if err != nil {
		return 0
	}
	for lines := bufio.NewScanner(bytes.NewReader(b)); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), key+" "); ok {
			n, _ := strconv.ParseUint(value, 10, 64) // 0 when it cannot be read
			return n
		}
	}
	return 0
}
