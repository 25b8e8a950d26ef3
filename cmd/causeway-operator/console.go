package main

import (
	"context"
	"log/slog"
	"net"
	"os"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/federation/adminapi/console"
)

const (
	// defaultConsoleAddress is where `causewayctl console` forwards to. On loopback only a port-forward
	// reaches the console, so Kubernetes' RBAC decides who sees it.
	defaultConsoleAddress = "127.0.0.1:8082"
	// maxConsoleConnections suffices for ten browsers, each of which opens up to six.
	maxConsoleConnections = 64
)

// consoleAddressFromEnv tells an empty variable, which turns the console off, from a missing one.
func consoleAddressFromEnv() string {
	if address, set := os.LookupEnv("CAUSEWAY_CONSOLE_ADDRESS"); set {
		return strings.TrimSpace(address)
	}
	return defaultConsoleAddress
}

// listenConsole returns nil if there is to be no console. Only an address that the user chose must
// be free: operators that share a network namespace, and were set up without a console, still start.
func listenConsole(address string, log *slog.Logger) (net.Listener, error) {
	if address == "" {
		return nil, nil
	}
	l, err := listen("--console-address", address)
	if err != nil && address == defaultConsoleAddress {
		log.Warn("this replica serves no console", "error", err)
		return nil, nil
	}
	return l, err
}

func (op *operator) serveConsole(ctx context.Context, l net.Listener) error {
	c := console.New(console.Deps{View: op.engine.View, API: op.api, Replica: op.options.replica, Federation: op.federation})
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return c.Run(ctx) })
	group.Go(func() error { return serveHTTP(ctx, "the console", l, c.Handler(), maxConsoleConnections) })
	return group.Wait()
}
