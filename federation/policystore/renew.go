package policystore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/etcdclient"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
)

// A value rests under the certificates of the day on which it was written, and is gone for
// all readers once their authority leaves the bundles. So when an authority is replaced, each
// author signs again what is its own, while both are trusted. The content stays byte by byte,
// and with it the place in the order, the history and the age. Only a drain for a time begins
// anew for those who count it; its author ends it when its time is over.

// renewer signs values again after this cluster's authority has changed. It has no state: run
// and each leader's term use it on goroutines of their own.
type renewer struct {
	keys         schema.Keys
	cluster      federation.ClusterName
	disabled     bool                   // Config.Unsealed
	trustChanged func() <-chan struct{} // Deps.TrustChanged
	log          *slog.Logger
	conn         *connection
	registration *registration
	signer       *signature.Signer
	writer       *writer
}

// run keeps this cluster's own values signed under its current authority, until ctx ends.
func (r *renewer) run(ctx context.Context) { r.whenTrustChanges(ctx, r.renewOwn) }

// runFor does the same for the values under a prefix, which signAgain writes.
func (r *renewer) runFor(ctx context.Context, prefix string, signAgain func(ctx context.Context, key string) error) {
	r.whenTrustChanges(ctx, func(ctx context.Context) bool {
		return r.renew(ctx, prefix, clientv3.GetPrefixRangeEnd(prefix), signAgain)
	})
}

// whenTrustChanges calls renew at once and after each change of our certificate or of the
// bundles, again and again while it returns false, until ctx ends.
func (r *renewer) whenTrustChanges(ctx context.Context, renew func(context.Context) bool) {
	for ctx.Err() == nil && !r.disabled {
		var changed <-chan struct{} // taken before the look, so that no change is missed
		if r.trustChanged != nil {
			changed = r.trustChanged()
		}
		if !renew(ctx) {
			r.conn.pause(ctx)
			continue
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

// renewOwn signs again all that lies under our own keys; false is that something is left.
func (r *renewer) renewOwn(ctx context.Context) bool {
	if !r.registration.confirmed() {
		return false // not registered yet, or not our name
	}
	c, member := r.cluster, r.keys.Member(r.cluster)
	done := r.renew(ctx, member, member+"\x00", r.writer.signAgain)
	for _, prefix := range r.keys.Owned(c) {
		done = r.renew(ctx, prefix, clientv3.GetPrefixRangeEnd(prefix), r.writer.signAgain) && done
	}
	return done
}

// renew calls again for each value of a range that we believe, and that lies under other
// authorities than ours. What the store forbids us is no longer ours to keep.
func (r *renewer) renew(ctx context.Context, from, end string, again func(context.Context, string) error) (done bool) {
	done = true
	err := r.each(ctx, from, end, func(key string, value []byte) {
		if content, current := r.signer.Inspect(key, value); content == nil || current {
			return
		}
		switch err := again(ctx, key); {
		case err == nil:
			r.log.Info("signed a value again under this cluster's current CA", "key", key)
		case errors.Is(err, errEndorsed):
		case errors.Is(err, ErrForbidden) || errors.Is(err, ErrTooLarge):
			r.log.Warn("a value can't be signed again, and will be refused once its old CA leaves the trust bundles", "key", key, "error", err)
		default:
			done = false
		}
	})
	return done && err == nil
}

// each reads a range of keys from the store, page by page.
func (r *renewer) each(ctx context.Context, from, end string, visit func(key string, value []byte)) error {
	client, err := r.conn.forWrites()
	if err != nil {
		return err
	}
	size := etcdclient.NewBatch(etcdclient.PageSize)
	for more := true; more; {
		page, err := r.conn.etcd.Page(ctx, client, from, end, 0, size)
		if err != nil {
			return fmt.Errorf("reading %s: %w", from, err)
		}
		for _, kv := range page.Kvs {
			visit(string(kv.Key), kv.Value)
			from = string(kv.Key) + "\x00"
		}
		more = page.More
	}
	return nil
}
