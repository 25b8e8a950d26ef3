//go:build bench

package gatewaybench

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

const (
	domain = "bench.example.org"
	fed    = "bench"
	west   = federation.ClusterName("west") // the egress's
	east   = federation.ClusterName("east") // the ingress's
)

func id(c federation.ClusterName, r identity.Role) identity.ID {
	return identity.ID{TrustDomain: domain, Federation: fed, Cluster: c, Role: r}
}

// world is what the pairs share.
type world struct {
	t        *testing.T
	ca       *identitytest.CA
	west     place // clients, and the egress
	east     place // the endpoint, and the ingress
	endpoint string
	dir      string
	env      []string // added to that of each process that starts
	work     sync.WaitGroup
}

func newWorld(t *testing.T, west, east place) *world {
	t.Helper()
	w := &world{t: t, ca: identitytest.NewCA(t, domain), west: west, east: east, dir: t.TempDir()}
	w.ca.LeafLifetime = 24 * time.Hour
	l, err := east.listen()
	if err != nil {
		t.Fatal(err)
	}
	w.endpoint = l.Addr().String()
	w.work.Go(func() { serve(l) })
	t.Cleanup(func() { _ = l.Close(); w.work.Wait() })
	return w
}

// file writes what a process reads.
func (w *world) file(name string, content ...[]byte) string {
	w.t.Helper()
	name = filepath.Join(w.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		w.t.Fatal(err)
	}
	if err := os.WriteFile(name, bytes.Join(content, nil), 0o600); err != nil {
		w.t.Fatal(err)
	}
	return name
}

// proxy is one running process, with those that it has started.
type proxy struct {
	pid   int
	admin string // where ours serves profiles; "" is nowhere
}

// run starts a process, which ends with the test.
func (w *world) run(p place, program string, args ...string) proxy {
	w.t.Helper()
	if p.core != "" {
		program, args = "taskset", append([]string{"-c", p.core, program}, args...)
	}
	cmd := exec.Command(program, args...)
	// OpenSSL's own defaults: where a machine's prefer larger curves, a key exchange costs ten times as much.
	cmd.Env = append(append(os.Environ(), "OPENSSL_CONF="+os.DevNull), w.env...)
	log := &tail{}
	cmd.Stdout, cmd.Stderr = log, log
	if err := p.start(cmd); err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() {
		_ = cmd.Process.Signal(unix.SIGTERM)
		kill := time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() })
		_ = cmd.Wait()
		kill.Stop()
		if w.t.Failed() {
			w.t.Logf("%s said last: %s", program, log)
		}
	})
	return proxy{pid: cmd.Process.Pid}
}

// tail keeps the last words of a process.
type tail struct {
	mu  sync.Mutex
	buf []byte
}

func (l *tail) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.buf = append(l.buf, p...)
	l.buf = l.buf[max(0, len(l.buf)-2000):]
	return len(p), nil
}

func (l *tail) String() string { l.mu.Lock(); defer l.mu.Unlock(); return string(l.buf) }

// pids are those of the process and of its children.
func (p proxy) pids() []int {
	if p.pid == 0 {
		return nil
	}
	pids := []int{p.pid}
	children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", p.pid, p.pid))
	for _, f := range strings.Fields(string(children)) {
		var child int
		if _, err := fmt.Sscan(f, &child); err == nil {
			pids = append(pids, child)
		}
	}
	return pids
}

// cpu is the processor time used so far, in nanoseconds' resolution, threads that have
// ended included.
func (p proxy) cpu() time.Duration {
	var sum time.Duration
	for _, pid := range p.pids() {
		var ts unix.Timespec
		if unix.ClockGettime(int32(^pid<<3|2), &ts) == nil { // the process's own clock, see clock_getcpuclockid(3)
			sum += time.Duration(ts.Nano())
		}
	}
	return sum
}

// rss is the resident memory in KiB.
func (p proxy) rss() int {
	sum := 0
	for _, pid := range p.pids() {
		data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
		var size, resident int
		_, _ = fmt.Sscan(string(data), &size, &resident)
		sum += resident * os.Getpagesize() / 1024
	}
	return sum
}

// pair is an egress and an ingress proxy.
type pair struct {
	name            string
	address         string // where clients connect
	early           string // the same with early data; "" is none
	ingress         string // where the egress connects
	egress, receive proxy
	// failOver sends clients to the ingress from now on; nil is a pair that does so from its start.
	failOver func()
	// callers feeds the egress with its clients' identities; nil unless that is a gateway.
	callers *callerfeed.Publisher
}

func (p *pair) cpu() time.Duration { return p.egress.cpu() + p.receive.cpu() }

// await returns once a client gets through.
func (w *world) await(address string) {
	w.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		err := w.once(ctx, address)
		cancel()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("nobody gets through %s: %v", address, err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// once is the smallest use of a connection: a byte there and a byte back.
func (w *world) once(ctx context.Context, address string) error {
	c, err := w.west.dial(ctx, address)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if d, ok := ctx.Deadline(); ok {
		_ = c.SetDeadline(d)
	}
	return echoOnce(c, []byte{doEcho})
}

func echoOnce(c io.ReadWriter, p []byte) error {
	if _, err := c.Write(p); err != nil {
		return err
	}
	_, err := io.ReadFull(c, p)
	return err
}
