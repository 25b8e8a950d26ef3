package testbed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// startRestricted is Start for a process without capabilities and with no_new_privs. Both are
// properties of a thread that its children inherit, so a thread of its own gives them up and then
// forks. That thread lives until ended is closed, because its end would kill the process.
func (s *Site) startRestricted(cmd *exec.Cmd, ended <-chan struct{}) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	started := make(chan error, 1)
	var start func()
	start = func() {
		runtime.LockOSThread()
		if unix.Gettid() == unix.Getpid() { // /proc/self describes this thread, and it cannot end: take another
			done := make(chan struct{})
			go func() { defer close(done); start() }()
			<-done
			runtime.UnlockOSThread()
			return
		}
		// The thread stays locked, so that it ends with this goroutine.
		err := s.ns.Do(func() error {
			if err := dropPrivileges(); err != nil {
				return err
			}
			return cmd.Start()
		})
		if started <- err; err == nil {
			<-ended
		}
	}
	go start()
	return <-started
}

// dropPrivileges empties all capability sets of the calling thread, for good.
func dropPrivileges() error {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("setting no_new_privs: %w", err)
	}
	for capability := uintptr(0); ; capability++ {
		err := unix.Prctl(unix.PR_CAPBSET_DROP, capability, 0, 0, 0)
		if errors.Is(err, unix.EINVAL) { // beyond the last one that this kernel knows
			break
		}
		if err != nil {
			return fmt.Errorf("dropping capability %d from the bounding set: %w", capability, err)
		}
	}
	var none [2]unix.CapUserData
	if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
		return fmt.Errorf("dropping capabilities: %w", err)
	}
	return nil
}

// Privileges are what the kernel says of a process's rights.
type Privileges struct {
	// Capabilities is the union of its inheritable, permitted, effective, bounding and ambient sets.
	Capabilities uint64
	NoNewPrivs   bool
}

// Privileges reads those of the running process.
func (p *Process) Privileges() (Privileges, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
	if err != nil {
		return Privileges{}, err
	}
	var out Privileges
	for line := range strings.Lines(string(status)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":\t")
		switch name {
		case "CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb":
			set, err := strconv.ParseUint(value, 16, 64)
			if err != nil {
				return Privileges{}, fmt.Errorf("reading %s of %s: %w", name, p.Name, err)
			}
			out.Capabilities |= set
		case "NoNewPrivs":
			out.NoNewPrivs = value == "1"
		}
	}
	return out, nil
}
