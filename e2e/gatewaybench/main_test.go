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
