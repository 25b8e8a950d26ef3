//go:build bench

package gatewaybench

import (
	"fmt"
	"os"
	"runtime"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/causeway-mesh/causeway/e2e/testbed"
)

func TestMain(m *testing.M) {
	if args := os.Args[1:]; len(args) == 6 && args[0] == relayCommand {
		fmt.Fprintln(os.Stderr, runRelay(args[1], args[2], args[3], args[4], args[5]))
		os.Exit(1)
	}
	_, err := testbed.Enter(testbed.Outside{})
	if err == nil {
		err = loopbackUp()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + loops)
	go starter()
	os.Exit(m.Run())
}

// loopbackUp makes 127.0.0.1 usable in the network namespace that we are in by now.
func loopbackUp() error {
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		return err
	}
	return netlink.LinkSetUp(lo)
}
