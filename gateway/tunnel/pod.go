package tunnel

import (
	"context"
	"errors"
)

// ErrPodsUnsupported is returned for an OPEN that names a pod where the peer's HELLO has not
// announced Pods. Nothing was sent: that peer would connect the stream to any pod.
var ErrPodsUnsupported = errors.New("the peer gateway is too old to connect to a pod by name: upgrade the gateways of its cluster")

// awaitPods waits for the peer's HELLO, and returns nil if that announces Pods. Another tunnel's
// HELLO proves nothing: gateways of several versions may share an address.
func (t *Tunnel) awaitPods(ctx context.Context) error {
	select {
	case <-t.hello:
	case <-t.done:
		return t.Err()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if h, _ := t.Peer(); !h.Pods {
		return ErrPodsUnsupported
	}
	return nil
}
