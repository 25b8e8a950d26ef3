package endpoint

import (
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/internal/testport"
)

// full is an endpoint whose queue has no place left: SYNs to it get no answer, as on a dead node.
func full(t *testing.T) string {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	if err := errors.Join(unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), unix.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	name, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	address := fmt.Sprintf("127.0.0.1:%d", name.(*unix.SockaddrInet4).Port)
	for range 16 {
		c, err := net.DialTimeout("tcp", address, 200*time.Millisecond)
		if err != nil {
			return address
		}
		t.Cleanup(func() { _ = c.Close() })
	}
	t.Fatal("it takes all that comes")
	return ""
}

func well(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l.Addr().String()
}

func never(error) bool { return false }

// A node has died, and its pods are ready endpoints for 40 s more.
func TestDeadEndpointsDoNotKeepClientsFromTheOthers(t *testing.T) {
	endpoints := []string{full(t), well(t), full(t)}
	for range 12 {
		began := time.Now()
		c, err := Dial(t.Context(), endpoints, Wait{Patience: time.Hour, Over: never})
		if err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
		if took := time.Since(began); took > 20*time.Second { // an hour, if the dead one had its time first
			t.Fatalf("it took %s", took)
		}
	}
}

func TestSilentEndpointGetsAllOfThePatienceAndNoMore(t *testing.T) {
	tries := 0
	began := time.Now()
	_, err := Dial(t.Context(), []string{full(t)}, Wait{Patience: 100 * time.Millisecond, Over: func(error) bool { tries++; return false }})
	if err == nil || tries != 3 || time.Since(began) < 200*time.Millisecond {
		t.Errorf("%d tries in %s: %v, want 20, 80 and 100 ms", tries, time.Since(began), err)
	}
}

func TestDialEndsWhenNobodyWaits(t *testing.T) {
	gone := make(chan struct{})
	time.AfterFunc(50*time.Millisecond, func() { close(gone) })
	over := func(error) bool {
		select {
		case <-gone:
			return true
		default:
			return false
		}
	}
	began := time.Now()
	_, err := Dial(t.Context(), []string{full(t)}, Wait{Patience: time.Hour, Gone: gone, Over: over})
	if took := time.Since(began); err == nil || took > 20*time.Second {
		t.Errorf("%v after %s", err, took)
	}
}

func TestRefusalLeadsToTheNextEndpointAtOnce(t *testing.T) {
	closed := testport.Reserve(t)
	for range 8 {
		c, err := Dial(t.Context(), []string{closed, well(t)}, Wait{Patience: time.Minute, Over: never})
		if err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
	}
	if _, err := Dial(t.Context(), nil, Wait{Patience: time.Minute, Over: never}); !errors.Is(err, ErrNone) {
		t.Errorf("without endpoints: %v", err)
	}
}
