package server

import (
	"net/http"
	"sync/atomic"

	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

// Liveness answers a liveness probe. It needs no quorum, and tells nothing of the data. The zero value is ready for use.
type Liveness struct {
	// serving is nil while the member starts, waits for its first quorum, or stops.
	serving atomic.Pointer[etcdserver.EtcdServer]
}

// ServeHTTP answers once it has read from the member's own database, so a member that is stuck does not answer.
func (l *Liveness) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if etcd := l.serving.Load(); etcd != nil {
		if _, err := etcd.KV().Range(r.Context(), []byte{0}, nil, mvcc.RangeOptions{}); err != nil {
			http.Error(w, "the database cannot be read", http.StatusServiceUnavailable)
		}
	}
}
