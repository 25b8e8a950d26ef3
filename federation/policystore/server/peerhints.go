package server

import (
	"net/http"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver"
)

// hinted is what the transport was last given for a peer.
type hinted struct {
	urls []string
	at   time.Time
}

// spareMisdirected keeps a peer running that has dialled this member at another's former address. etcd answers
// such a message with 403, on which the sender takes itself for removed.
func spareMisdirected(etcd *etcdserver.EtcdServer) func(*http.Response) error {
	return func(r *http.Response) error {
		from, err := types.IDFromString(r.Request.Header.Get("X-Server-From"))
		if r.StatusCode == http.StatusForbidden && err == nil && !etcd.IsIDRemoved(uint64(from)) {
			r.StatusCode = http.StatusServiceUnavailable
		}
		return nil
	}
}
