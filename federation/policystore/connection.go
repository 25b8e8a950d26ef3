package policystore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/etcdclient"
	"github.com/causeway-mesh/causeway/internal/backoff"
)

// revokeTimeout bounds the revocation of a lease, which may delay shutdown.
const revokeTimeout = time.Second

// errNotRunning: a request came before Run or after it.
var errNotRunning = errors.New("the store's client is not running")

// connection holds the etcd client while Run runs. Any goroutine may use it.
type connection struct {
	etcd   etcdclient.Config
	health *health

	client atomic.Pointer[clientv3.Client]
}

func (c *connection) open(ctx context.Context) (*clientv3.Client, error) {
	client, err := c.etcd.NewClient(ctx)
	c.client.Store(client)
	return client, err
}

// close may be called once, after open has succeeded.
func (c *connection) close() { _ = c.client.Swap(nil).Close() }

// forWrites returns the client, or why nothing may be written now.
func (c *connection) forWrites() (*clientv3.Client, error) {
	client := c.client.Load()
	if client == nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, errNotRunning)
	}
	return client, c.health.writable()
}

// explain turns an error of the etcd client into one of this package's errors.
func (c *connection) explain(err error) error {
	for _, own := range []error{ErrNameTaken, ErrTooLarge, ErrNoSigner, ErrRewound, ErrDeposed, errLeft} {
		if errors.Is(err, own) {
			return err
		}
	}
	return c.etcd.Classify(err)
}

// pause waits between two attempts of a background task that never gives up.
func (c *connection) pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(backoff.Jitter(min(5*c.etcd.RetryMin, c.etcd.RetryMax))):
	}
}

// grant takes a lease. The TTL is rounded up to whole seconds.
func (c *connection) grant(ctx context.Context, ttl time.Duration) (clientv3.LeaseID, error) {
	client, err := c.forWrites()
	if err != nil {
		return 0, err
	}
	ctx, cancel := c.etcd.WithTimeout(ctx)
	defer cancel()
	resp, err := client.Grant(ctx, int64((ttl+time.Second-1)/time.Second))
	if err != nil {
		err = c.explain(err)
		c.health.noteWrite(err)
		return 0, fmt.Errorf("taking a lease: %w", err)
	}
	return resp.ID, nil
}

// revoke ends a lease and deletes its keys. It may be called after ctx has ended.
func revoke(ctx context.Context, client *clientv3.Client, lease clientv3.LeaseID) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), revokeTimeout)
	defer cancel()
	_, _ = client.Revoke(ctx, lease) // if this fails the lease expires
}
