//go:build bench

package picker

import (
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/internal/polltest"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// haproxyChecksRedis has the interval and the counts of a gateway's default check.
const haproxyChecksRedis = `global
  stats socket %s
backend redis
  timeout connect 1s
  timeout server 1s
  option redis-check
  server redis %s check inter 1s fall 2 rise 3
listen unused
  bind %[1]s.unused
  timeout client 1s
`

func runServer(t *testing.T, name string, args ...string) *os.Process {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	return cmd.Process
}

// haproxyHasNoServer asks haproxy's socket whether its backend is down.
func haproxyHasNoServer(t *testing.T, socket string) bool {
	c, err := new(net.Dialer).DialContext(t.Context(), "unix", socket)
	if err != nil {
		return true
	}
	defer c.Close()
	_, _ = io.WriteString(c, "show stat redis 2 -1\n")
	stat, _ := io.ReadAll(c)
	return !strings.Contains(string(stat), ",UP,")
}

// TestBenchHungRedis freezes one Redis at random moments, and times until each of the two checks has found that.
func TestBenchHungRedis(t *testing.T) {
	const hangs = 15
	dir, address := t.TempDir(), testport.Reserve(t)
	_, port, _ := net.SplitHostPort(address)
	socket, config := filepath.Join(dir, "stats"), filepath.Join(dir, "haproxy.cfg")
	if err := os.WriteFile(config, fmt.Appendf(nil, haproxyChecksRedis, socket, address), 0o600); err != nil {
		t.Fatal(err)
	}
	redis := runServer(t, "../../../bin/databases/bin/redis-server", "--bind", "127.0.0.1", "--port", port, "--dir", dir)
	runServer(t, "haproxy", "-db", "-f", config)
	w := New(slog.New(slog.DiscardHandler))
	t.Cleanup(w.Close)
	w.Check(map[federation.ServicePort]table.Served{checkedPort: {Port: checkedPort, Endpoints: []string{address},
		Check: federation.HealthCheck{Protocol: federation.CheckRedis, Interval: time.Second}}}, func() {})
	fails := map[string]func() bool{
		"causeway": func() bool { r := w.Checks()[checkedPort.Service]; return r.Failing == r.Checked },
		"haproxy":  func() bool { return haproxyHasNoServer(t, socket) },
	}
	took := map[string][]time.Duration{}
	for hang := range hangs {
		polltest.Await(t, "two checks that pass", func() bool { return !fails["causeway"]() && !fails["haproxy"]() })
		time.Sleep(time.Second + rand.N(time.Second)) // at any point between two checks
		_ = redis.Signal(syscall.SIGSTOP)
		began := time.Now()
		polltest.Await(t, "two checks that fail", func() bool {
			for name, failed := range fails {
				if len(took[name]) == hang && failed() {
					took[name] = append(took[name], time.Since(began))
				}
			}
			return len(took["causeway"]) > hang && len(took["haproxy"]) > hang
		})
		_ = redis.Signal(syscall.SIGCONT)
	}
	for name, all := range took {
		slices.Sort(all)
		fmt.Printf("hung_redis_%s_median %.2f s\nhung_redis_%[1]s_max %.2[3]f s\n", name, all[hangs/2].Seconds(), all[hangs-1].Seconds())
	}
}
