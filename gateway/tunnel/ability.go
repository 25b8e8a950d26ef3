package tunnel

import (
	"context"
	"errors"

	"github.com/causeway-mesh/causeway/federation"
)

// ErrPodsUnsupported is returned for an OPEN that names a pod where the peer's HELLO has not
// announced Pods. Nothing was sent: that peer would connect the stream to any pod.
var ErrPodsUnsupported = errors.New("the peer gateway is too old to connect to a pod by name: upgrade the gateways of its cluster")

// ErrUDPUnsupported is returned for an OPEN to a UDP port where the peer's HELLO has not announced
// UDP. Nothing was sent: that peer would connect the stream to the TCP port of the same number.
var ErrUDPUnsupported = errors.New("the peer gateway is too old to carry UDP: upgrade the gateways of its cluster")

// ErrHTTPUnsupported is returned for the OPEN of a request where the peer's HELLO has not announced HTTP and
// shared streams. Nothing was sent.
var ErrHTTPUnsupported = errors.New("the peer gateway is too old to take single requests")

// needsHello says whether only some peers understand an OPEN.
func (o Open) needsHello() bool {
	return o.Pod != "" || o.Port.Protocol == federation.UDP || o.HTTP.Version != 0
}

// supports returns nil if the sender of h understands an OPEN.
func (h Hello) supports(o Open) error {
	switch {
	case o.Pod != "" && !h.Pods:
		return ErrPodsUnsupported
	case o.Port.Protocol == federation.UDP && !h.UDP:
		return ErrUDPUnsupported
	case o.HTTP.Version != 0 && (!h.HTTP || !h.Shares):
		return ErrHTTPUnsupported
	}
	return nil
}

func unsupported(err error) bool {
	return errors.Is(err, ErrPodsUnsupported) || errors.Is(err, ErrUDPUnsupported) || errors.Is(err, ErrHTTPUnsupported)
}

// awaitSupport waits for the peer's HELLO, and returns nil if that announces what o needs. Another
// tunnel's HELLO proves nothing: gateways of several versions may share an address.
func (t *Tunnel) awaitSupport(ctx context.Context, o Open) error {
	select {
	case <-t.hello:
	case <-t.done:
		return t.Err()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	h, _ := t.Peer()
	return h.supports(o)
}
