package endpoint

import (
	"context"
	"errors"
	"net"
	"syscall"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// ErrDatagramsRefused is an ICMP error for a datagram to a pod.
var ErrDatagramsRefused = errors.New("the pod does not take datagrams on its port")

// FailureOf says how a dial to a pod has ended with err. It is zero for any other error, and for a dial that its caller has canceled.
func FailureOf(err error) (f table.Failure) {
	dial, ok := errors.AsType[*net.OpError](err)
	switch {
	case errors.Is(err, ErrDatagramsRefused):
		return table.Failure{Kind: table.ErrorRefused}
	case !ok || dial.Op != "dial":
		return f
	case errors.Is(dial, syscall.ECONNREFUSED):
		f.Kind = table.ErrorRefused
	case errors.Is(dial, syscall.EHOSTUNREACH), errors.Is(dial, syscall.ENETUNREACH):
		f.Kind = table.ErrorUnreachable
	case dial.Timeout(), errors.Is(dial, context.DeadlineExceeded):
		f.Kind = table.ErrorConnectTimeout
	default:
		return f
	}
	if to, ok := dial.Addr.(*net.TCPAddr); ok {
		f.PodPort = to.AddrPort().Port()
	}
	return f
}
