package endpoint_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
)

func TestOnlyWhatAPodsEndHasDoneIsAFailureOfADial(t *testing.T) {
	dial := func(err error) error { return &net.OpError{Op: "dial", Addr: &net.TCPAddr{Port: 8080}, Err: err} }
	for err, want := range map[error]table.Failure{
		dial(syscall.ECONNREFUSED):     {Kind: table.ErrorRefused, PodPort: 8080},
		dial(syscall.EHOSTUNREACH):     {Kind: table.ErrorUnreachable, PodPort: 8080},
		dial(os.ErrDeadlineExceeded):   {Kind: table.ErrorConnectTimeout, PodPort: 8080},
		dial(context.Canceled):         {},
		dial(syscall.EMFILE):           {},
		endpoint.ErrNone:               {},
		endpoint.ErrDatagramsRefused:   {Kind: table.ErrorRefused},
		dial(context.DeadlineExceeded): {Kind: table.ErrorConnectTimeout, PodPort: 8080},
	} {
		if got := endpoint.FailureOf(fmt.Errorf("wrapped: %w", err)); got != want {
			t.Errorf("%v: got %+v, want %+v", err, got, want)
		}
	}
}
