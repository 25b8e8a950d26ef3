package socket

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"
)

// A reader waits in one of two pollers, depending on how much it has read.
func TestHoldKeepsBytesFromTheReaderUntilItEnds(t *testing.T) {
	for name, earlier := range map[string]int{"a new connection": 0, "a busy connection": 2 * talkative} {
		t.Run(name, func(t *testing.T) {
			sender, c := heldPair(t)
			one := make([]byte, 1)
			send := func() {
				if _, err := sender.Write([]byte{7}); err != nil {
					t.Fatal(err)
				}
			}
			for range earlier {
				send()
				if _, err := c.Read(one); err != nil {
					t.Fatal(err)
				}
			}
			c.Hold(true)
			send()
			_ = c.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
			if n, err := c.Read(one); n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatalf("while held it read %d bytes, error %v", n, err)
			}
			_ = c.SetReadDeadline(time.Now().Add(20 * time.Second))
			read := make(chan error)
			go func() { _, err := c.Read(one); read <- err }()
			c.Hold(false)
			if err := <-read; err != nil || one[0] != 7 {
				t.Fatalf("afterwards it read %v, error %v", one, err)
			}
			c.Hold(true)
			go func() { _, err := c.Read(one); read <- err }()
			_ = c.Close()
			if err := <-read; !errors.Is(err, net.ErrClosed) {
				t.Errorf("a held read of a closed connection ends with %v", err)
			}
		})
	}
}

func heldPair(t *testing.T) (net.Conn, *Conn) {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	c, err := Dial(t.Context(), listener.Addr().(*net.TCPAddr).AddrPort(), 20*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	sender, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = sender.Close(), c.Close() })
	return sender, c
}
