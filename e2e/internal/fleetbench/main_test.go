//go:build bench

package fleetbench

import (
	"fmt"
	"os"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// host is what TestMain got from Enter; tests only read it.
var host *testbed.Host

func TestMain(m *testing.M) {
	if err := enter(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// enter moves into a network namespace of our own. Its loopback is the network inside each peer.
func enter() (err error) {
	if host, err = testbed.Enter(testbed.Outside{}); err != nil {
		return err
	}
	loopback, err := netlink.LinkByName("lo")
	if err != nil {
		return err
	}
	return netlink.LinkSetUp(loopback)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
