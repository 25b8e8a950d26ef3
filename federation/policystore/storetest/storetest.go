// Package storetest runs a real policy store in a test's process.
//
// It is public because the tests of several top-level directories use it. Only the test's own goroutine may call it.
package storetest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/policystore/server"
)

// loneElection is for a member without peers, which waits up to one election timeout before it elects itself.
const loneElection = 200 * time.Millisecond

// Start returns once the member serves clients. It runs until stop is called, or the test ends.
func Start(t testing.TB, cfg server.Config) (stop func()) {
	t.Helper()
	if cfg.ElectionTimeout == 0 && cfg.ListenPeer == server.DefaultConfig().ListenPeer {
		cfg.ElectionTimeout = loneElection
	}
	member, err := server.New(cfg, server.Deps{})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- member.Run(ctx) }()
	select {
	case <-member.Ready():
	case err := <-done:
		cancel()
		t.Fatalf("the store did not start: %v", err)
	}
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("stopping the store: %v", err)
		}
	})
	t.Cleanup(stop)
	return stop
}
