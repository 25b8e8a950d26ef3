package dispatch

import (
	"context"
	"net"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

const (
	// maxStore bounds the connections being relayed to the store. Unknown sources may have half of them together.
	maxStore = 2048
	// MaxStorePerSource bounds those of one unknown source.
	MaxStorePerSource = 64
	// maxStorePerKnownSource is for a source that has proved itself. It may be a load balancer with all
	// clusters behind it, each of which keeps one connection and now and then opens a second.
	maxStorePerKnownSource = 1024
	// storeDial bounds looking up the member and connecting to it.
	storeDial = 2 * time.Second
)

// storeAddress is the port of the store's member that a server name asks for; empty is none.
func (d *Dispatcher) storeAddress(serverName string) string {
	switch serverName {
	case federation.StoreServerName(d.cfg.Federation):
		return d.cfg.StoreClient
	case federation.StorePeerServerName(d.cfg.Federation):
		return d.cfg.StorePeer
	}
	return ""
}

// relayStore passes a connection on, unread, to the store's member. What it cannot relay it closes
// without an alert, which a client of the store would report as a fault of its certificate.
func (d *Dispatcher) relayStore(ctx context.Context, a *Conn, address string) {
	if !d.takeStore(a) {
		d.deps.Recorder.Refused("store_limit")
		return
	}
	defer d.store.Give(a.source)
	up, err := (&net.Dialer{Timeout: storeDial}).DialContext(ctx, "tcp", address)
	if err != nil {
		d.deps.Log.Debug("connecting to the policy store's member", "error", err)
		d.deps.Recorder.Refused("store_down")
		return
	}
	hangUp := func() { _, _ = up.Close(), a.Close() }
	defer hangUp()
	defer context.AfterFunc(ctx, hangUp)()
	_ = a.SetReadDeadline(time.Time{})
	a.Admitted()
	// etcd sets no limit on a handshake. So the gateway does, and a connection's age proves nothing
	// about its source.
	member := &backend{Conn: up, all: d.backends, source: a.source, known: a.known, until: a.until}
	late := time.AfterFunc(time.Until(a.until), func() {
		if member.answers.Load() < handshakeAnswers {
			d.deps.Recorder.Refused("handshake")
			hangUp()
		}
	})
	defer late.Stop()
	d.splice(a, member)
}

func (d *Dispatcher) takeStore(a *Conn) bool {
	if a.known {
		return d.store.TakeMore(a.source, maxStorePerKnownSource-MaxStorePerSource)
	}
	return d.store.TakeOf(a.source, maxStore/2)
}
