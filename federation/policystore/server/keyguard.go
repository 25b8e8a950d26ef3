package server

import (
	"context"
	"crypto/tls"
	"path"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/keyring"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// keyringEvery bounds how long a member accepts a key after it has applied its revocation.
const keyringEvery = 500 * time.Millisecond

// keyGuard refuses the certificates that a built-in store's keyring does not accept. Any goroutine may use it.
type keyGuard struct {
	keys schema.Keys

	mu      sync.Mutex
	ring    *keyring.Keyring
	read    time.Time
	edition [2]int64 // the number of keys that ring was made from, and their newest revision
}

// accepts judges a connection. The member reads its own copy of the data, so it needs no quorum.
func (g *keyGuard) accepts(ctx context.Context, etcd *etcdserver.EtcdServer, conn tls.ConnectionState) bool {
	return slices.ContainsFunc(conn.VerifiedChains, g.current(ctx, etcd).Accepts)
}

func (g *keyGuard) current(ctx context.Context, etcd *etcdserver.EtcdServer) *keyring.Keyring {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ring == nil {
		g.ring = keyring.New()
	}
	if time.Since(g.read) < keyringEvery {
		return g.ring
	}
	var all []*mvccpb.KeyValue
	var edition [2]int64
	for _, kind := range []schema.Kind{schema.Credentials, schema.RevokedKeys} {
		prefix := g.keys.All(kind)
		found, err := etcd.KV().Range(context.WithoutCancel(ctx), []byte(prefix), []byte(clientv3.GetPrefixRangeEnd(prefix)), mvcc.RangeOptions{})
		if err != nil {
			return g.ring // the next request tries again
		}
		for _, kv := range found.KVs {
			all, edition = append(all, kv), [2]int64{edition[0] + 1, max(edition[1], kv.ModRevision)}
		}
	}
	if g.read = time.Now(); edition == g.edition {
		return g.ring
	}
	g.ring, g.edition = keyring.New(), edition
	for _, kv := range all {
		if name := path.Base(string(kv.Key)); g.keys.KindOf(string(kv.Key)) == schema.Credentials {
			g.ring.Enrol(name, kv.Value)
		} else {
			g.ring.Revoke(identity.KeyID(name))
		}
	}
	return g.ring
}
