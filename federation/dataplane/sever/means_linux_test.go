package sever

import (
	"errors"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/federation"
)

// sandboxed calls f on a thread without capabilities whose setsockopt calls for the given options
// do nothing and return errno. An errno of 0 is a sandbox that accepts what it does not implement.
func sandboxed(t *testing.T, errno unix.Errno, options []uint32, f func()) {
	t.Helper()
	const number, optionName = 0, 16 + 2*8 // offsets in struct seccomp_data, on little-endian machines
	load := func(offset uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
	}
	allow := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW}
	program := []unix.SockFilter{load(number), {Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_SETSOCKOPT, Jt: 1}, allow, load(optionName)}
	for _, option := range options {
		program = append(program, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: option, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)}) //nolint:gosec // an errno
	}
	program = append(program, allow)
	filter := unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]} //nolint:gosec // a few
	failed := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: no other goroutine may get this thread
		var none [2]unix.CapUserData
		err := errors.Join(unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]), unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
		if _, _, refused := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&filter))); refused != 0 { //nolint:gosec // the kernel copies it
			err = errors.Join(err, refused)
		}
		if err == nil {
			f()
		}
		failed <- err
	}()
	if err := <-failed; err != nil {
		t.Fatalf("setting up the sandbox: %v", err)
	}
}

func TestChooseFindsWhatAKernelOrASandboxLeaves(t *testing.T) {
	filter, both := []uint32{unix.SO_ATTACH_FILTER}, []uint32{unix.SO_ATTACH_FILTER, unix.IP_MINTTL}
	for name, c := range map[string]struct {
		errno   unix.Errno
		options []uint32
		want    federation.FaultMeans
	}{
		"filters need a capability":     {unix.EPERM, filter, federation.MeansMinTTL},
		"both options are unknown":      {unix.ENOPROTOOPT, both, federation.MeansHeldBytes},
		"both are accepted and ignored": {0, both, federation.MeansHeldBytes},
	} {
		sandboxed(t, c.errno, c.options, func() {
			if got, err := Choose(federation.DropMeans()); got != c.want || err != nil {
				t.Errorf("%s: it chooses %q, error %v; want %q", name, got, err, c.want)
			}
		})
	}
}

func TestLoseLosesEverythingWithoutAFilter(t *testing.T) {
	sender, receiver, err := loopbackPair()
	if err != nil {
		t.Fatal(err)
	}
	defer reset(sender)
	defer reset(receiver)
	raw, err := receiver.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	sandboxed(t, unix.EPERM, []uint32{unix.SO_ATTACH_FILTER}, func() {
		if err := Lose(raw, 500); !errors.Is(err, unix.EPERM) {
			t.Errorf("a partial loss: %v", err)
		}
		if err := Lose(raw, All); err != nil || pass(sender, receiver, trialSilence) == nil {
			t.Errorf("a byte has come through; error %v", err)
		}
		if err := errors.Join(Lose(raw, 0), pass(sender, receiver, 10*trialTimeout)); err != nil {
			t.Errorf("afterwards: %v", err)
		}
	})
}
