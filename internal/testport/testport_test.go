package testport

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"sync"
	"syscall"
	"testing"
)

func TestAReservedPortRefusesConnectionsAndTakesAServerTwice(t *testing.T) {
	address := Reserve(t)
	for range 2 {
		if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("without a server: %v, want a refusal", err)
		}
		l, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		_ = l.Close()
	}
}

// Linux chooses among about 7,000 ports: 200 that were only closed again would come up some 50 times here.
func TestAReservedPortIsAssignedToNoOtherListener(t *testing.T) {
	reserved := map[string]bool{}
	for range 200 {
		reserved[Reserve(t)] = true
	}
	for range 2000 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		_ = l.Close()
		if reserved[l.Addr().String()] {
			t.Errorf("%s was assigned again", l.Addr())
		}
	}
}

func TestAReservedPortIsFreeWhileOtherTestsStartProcesses(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	var forking sync.WaitGroup
	defer forking.Wait()
	defer stop()
	for range 2 {
		forking.Go(func() {
			for ctx.Err() == nil {
				_ = exec.CommandContext(ctx, "true").Run()
			}
		})
	}
	for range 300 {
		l, err := net.Listen("tcp", Reserve(t))
		if err != nil {
			t.Fatal(err)
		}
		_ = l.Close()
	}
}
