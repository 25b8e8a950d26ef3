package sever

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// Lose makes the kernel drop lost thousandths of the segments that come in on a socket,
// before TCP sees them; 0 ends that. Losing all of them needs no privilege. Losing a part needs a
// socket filter, which newer kernels refuse without CAP_NET_ADMIN; a Dropper has other means.
func Lose(raw syscall.RawConn, lost uint16) error {
	err := setFilter(raw, lost)
	switch {
	case lost >= All && err != nil:
		return setMinTTL(raw, true)
	case lost < All:
		_ = setMinTTL(raw, false) // where it is unknown, it was not set
	}
	return err
}

// setMinTTL makes the kernel drop every segment whose TTL is below 255, or none. A segment keeps 255
// only if its sender chose that and no router is between, and a pod is behind one.
func setMinTTL(raw syscall.RawConn, drop bool) error {
	least := 0
	if drop {
		least = 255
	}
	var failed error
	err := raw.Control(func(fd uintptr) {
		socket := int(fd) //nolint:gosec // a descriptor
		// An IPv6 socket needs this one too: its peer may have an IPv4 address.
		if failed = unix.SetsockoptInt(socket, unix.IPPROTO_IP, unix.IP_MINTTL, least); failed != nil {
			return
		}
		var family int
		if family, failed = unix.GetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_DOMAIN); family == unix.AF_INET6 {
			failed = unix.SetsockoptInt(socket, unix.IPPROTO_IPV6, unix.IPV6_MINHOPCOUNT, least)
		}
	})
	return errors.Join(err, failed)
}

// setFilter attaches a filter that drops lost thousandths of the segments; 0 takes it off.
func setFilter(raw syscall.RawConn, lost uint16) error {
	var failed error
	err := raw.Control(func(fd uintptr) {
		if lost == 0 {
			failed = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0)
			if errors.Is(failed, unix.ENOENT) {
				failed = nil // there was none
			}
			return
		}
		program := dropping(lost)
		failed = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
			&unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]})
	})
	return errors.Join(err, failed)
}

// random is where classic BPF reads a random word: SKF_AD_OFF + SKF_AD_RANDOM.
const random = 0xfffff000 + 56

// dropping is a program that keeps a segment if a random word is not below the share.
func dropping(lost uint16) []unix.SockFilter {
	const keep, drop = 0xffffffff, 0
	if lost >= 1000 {
		return []unix.SockFilter{{Code: unix.BPF_RET | unix.BPF_K, K: drop}}
	}
	below := uint32(uint64(lost) << 32 / 1000) //nolint:gosec // below 2^32
	return []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: random},
		{Code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, Jt: 0, Jf: 1, K: below},
		{Code: unix.BPF_RET | unix.BPF_K, K: keep},
		{Code: unix.BPF_RET | unix.BPF_K, K: drop},
	}
}
