//go:build !linux

package sever

import (
	"errors"
	"syscall"
)

// Lose is only Linux's; on other systems a Dropper holds bytes back.
func Lose(_ syscall.RawConn, lost uint16) error {
	if lost == 0 {
		return nil
	}
	return errors.ErrUnsupported
}

func setFilter(raw syscall.RawConn, lost uint16) error { return Lose(raw, lost) }

func setMinTTL(_ syscall.RawConn, drop bool) error {
	if drop {
		return errors.ErrUnsupported
	}
	return nil
}
