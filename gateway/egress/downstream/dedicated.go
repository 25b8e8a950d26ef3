package downstream

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

// dedicatedFor is how long it is remembered that a gateway takes no request streams for a port.
const dedicatedFor = 10 * time.Second

// dedicatedPeers are the peer gateways that have lately asked for a link instead of a request stream.
type dedicatedPeers struct {
	keys sync.Map     // the set of each dedicatedKey
	size atomic.Int64 // usually 0, which saves the lookup
}

type dedicatedKey struct {
	port    federation.ServicePort
	gateway tunnel.Key
}

func (d *dedicatedPeers) has(port federation.ServicePort, cand balance.Candidate) bool {
	if d.size.Load() == 0 {
		return false
	}
	_, known := d.keys.Load(dedicatedKey{port, upstream.KeyOf(cand)})
	return known
}

func (d *dedicatedPeers) add(port federation.ServicePort, cand balance.Candidate) {
	key := dedicatedKey{port, upstream.KeyOf(cand)}
	if _, known := d.keys.LoadOrStore(key, struct{}{}); known {
		return
	}
	d.size.Add(1)
	time.AfterFunc(dedicatedFor, func() {
		d.keys.Delete(key)
		d.size.Add(-1)
	})
}
