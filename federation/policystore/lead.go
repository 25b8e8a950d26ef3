package policystore

import (
	"context"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// Leadership writes on behalf of an election's winner. Its writes fail with ErrDeposed once
// somebody else may lead, whatever the winner believes. Any goroutine may use it.
type Leadership struct {
	writer   *writer
	key      string // of the candidate, created at revision
	revision int64
	end      context.CancelFunc // ends the context of do
}

// ErrStale: the store holds something newer than what was decided from. Decide again.
var ErrStale = errors.New("the policy store has changed since it was read")

// PutRollout writes a rollout with this cluster as its coordinator, and returns it with
// its Revision. after is the Revision of the record that it was decided from, 0 of none;
// another one there is ErrStale, but for one that nobody we trust has signed: it is written
// over. policy is that of the policy, and another one there is ErrStale too: its author may
// have paused it, or corrected it. But one that this cluster refuses never becomes what it
// decides from, and must not keep a bad version in force: a rollout is taken back all the same.
// An equal one is not written again.
func (l Leadership) PutRollout(ctx context.Context, r federation.Rollout, after, policy uint64) (federation.Rollout, error) {
	if !rolloutKeyParts(r.Policy) {
		return r, fmt.Errorf("writing the rollout of policy %s: its name can't be part of a key", r.Policy)
	}
	r.Coordinator = l.writer.cluster
	key := l.writer.keys.Rollout(r.Policy)
	var replaced []byte
	err := l.write(ctx, "put_rollout", r.Policy, func(old fenced) (*clientv3.Op, error) {
		replaced = old.value
		r.Revision = uint64(old.modified) //nolint:gosec // never negative
		value, err := schema.EncodeRollout(r, old.value)
		if err != nil || old.current && schema.Equal(value, old.value) {
			return nil, err
		}
		if old.newerThan(after) {
			return nil, fmt.Errorf("%w: the rollout is of revision %d, not %d", ErrStale, old.modified, after)
		}
		if err := old.decidedFrom(r.Policy, policy); err != nil && (r.Phase != federation.RolloutRolledBack || !l.refuses(r.Policy, old.policy)) {
			return nil, err
		}
		if value, err = l.writer.signer.Sign(key, value); err != nil {
			return nil, err
		}
		op := clientv3.OpPut(key, string(value))
		return &op, nil
	}, func(revision uint64) {
		r.Revision = revision
		l.writer.audit.rollout(r, replaced)
	})
	return r, err
}

// DeleteRollout removes a policy's rollout; one that is not there is no error. policy is
// the policy's Revision that says that it has no plan any more; 0 is that it is gone. A
// policy that stands there otherwise, as one that this cluster cannot verify, is ErrStale:
// others stand on the record.
func (l Leadership) DeleteRollout(ctx context.Context, id federation.PolicyID, policy uint64) error {
	if !rolloutKeyParts(id) {
		return fmt.Errorf("removing the rollout of policy %s: its name can't be part of a key", id)
	}
	key := l.writer.keys.Rollout(id)
	return l.write(ctx, "delete_rollout", id, func(old fenced) (*clientv3.Op, error) {
		if old.modified == 0 {
			return nil, nil
		}
		if err := old.decidedFrom(id, policy); err != nil {
			return nil, err
		}
		op := clientv3.OpDelete(key)
		return &op, nil
	}, func(uint64) {})
}

func rolloutKeyParts(id federation.PolicyID) bool {
	return schema.ValidKeyPart(string(id.Origin)) && schema.ValidKeyPart(id.Namespace) && schema.ValidKeyPart(id.Name)
}

// fenced is what a leader's write finds.
type fenced struct {
	value    []byte // without its signature; nil if it is not its author's
	current  bool
	modified int64 // 0: the key does not exist
	policy   int64 // the policy's, 0: there is none
}

// newerThan says whether a decision made from the record of a revision is out of date. No
// decision is ever made from a value that is not its author's: who waited until it is gone
// would wait for ever.
func (f fenced) newerThan(after uint64) bool {
	forged := f.modified != 0 && f.value == nil
	return !forged && uint64(f.modified) != after //nolint:gosec // never negative
}

// decidedFrom is ErrStale if the policy is not of the revision that a decision was made from.
func (f fenced) decidedFrom(id federation.PolicyID, policy uint64) error {
	if uint64(f.policy) == policy { //nolint:gosec // never negative
		return nil
	}
	return fmt.Errorf("%w: policy %s is of revision %d, not %d", ErrStale, id, f.policy, policy)
}

// refuses says whether what stands there of a policy at a revision is refused here.
func (l Leadership) refuses(id federation.PolicyID, revision int64) bool {
	r, refused := l.writer.view.state().Refused[id]
	return refused && !r.Rollout && r.Revision == uint64(revision) //nolint:gosec // never negative
}

// signAgain puts a record that an earlier leader has left under our signature, as it is.
func (l Leadership) signAgain(ctx context.Context, key string) error {
	return l.writeKeys(ctx, "renew", key, key, func(old fenced) (*clientv3.Op, error) {
		if old.value == nil || old.current {
			return nil, nil
		}
		value, err := schema.WithCoordinator(old.value, l.writer.cluster)
		if err == nil {
			value, err = l.writer.signer.Sign(key, value)
		}
		if err != nil {
			return nil, err
		}
		op := clientv3.OpPut(key, string(value))
		return &op, nil
	}, func(uint64) {})
}

// write does what decide makes of the key's value, if the election's key is still the
// one that was won and the value has not changed; nil is nothing to do.
func (l Leadership) write(ctx context.Context, operation string, id federation.PolicyID, decide func(fenced) (*clientv3.Op, error), done func(revision uint64)) error {
	return l.writeKeys(ctx, operation, l.writer.keys.Rollout(id), l.writer.keys.Policy(id), decide, done)
}

// writeKeys is write for any key. It fails, too, if the value of the key policy has changed
// since it was decided; that may be the same key.
func (l Leadership) writeKeys(ctx context.Context, operation, key, policy string, decide func(fenced) (*clientv3.Op, error), done func(revision uint64)) error {
	err := l.writer.request(ctx, operation, func(ctx context.Context, c *clientv3.Client) error {
		known := l.writer.view.state().Revision
		old, err := l.read(ctx, c, key, policy)
		if err != nil {
			return err
		}
		op, err := decide(old)
		if err != nil || op == nil {
			return err
		}
		resp, err := c.Txn(ctx).If(
			clientv3.Compare(clientv3.CreateRevision(l.key), "=", l.revision),
			clientv3.Compare(clientv3.ModRevision(key), "=", old.modified),
			clientv3.Compare(clientv3.ModRevision(policy), "=", old.policy),
			l.writer.unchangedSince(schema.Admissions, known), // a removed coordinator must not replace an endorsed record
		).Then(*op).Commit()
		if err != nil {
			return err
		}
		if !resp.Succeeded {
			return errContended // or deposed: the next read says so
		}
		done(uint64(resp.Header.Revision)) //nolint:gosec // never negative
		return nil
	})
	if errors.Is(err, ErrDeposed) {
		l.end()
	}
	return err
}

func (l Leadership) read(ctx context.Context, c *clientv3.Client, key, policy string) (fenced, error) {
	known := l.writer.history.known()
	resp, err := c.Txn(ctx).Then(clientv3.OpGet(key), clientv3.OpGet(l.key), clientv3.OpGet(policy, clientv3.WithKeysOnly())).Commit()
	if err != nil {
		return fenced{}, err
	}
	if err := known.checkHeader(resp.Header); err != nil {
		return fenced{}, err
	}
	if kvs := resp.Responses[1].GetResponseRange().Kvs; len(kvs) == 0 || kvs[0].CreateRevision != l.revision {
		return fenced{}, ErrDeposed
	}
	old := fenced{}
	if kvs := resp.Responses[0].GetResponseRange().Kvs; len(kvs) > 0 {
		old.value, old.current = l.writer.signer.Inspect(key, kvs[0].Value)
		old.modified = kvs[0].ModRevision
	}
	if kvs := resp.Responses[2].GetResponseRange().Kvs; len(kvs) > 0 {
		old.policy = kvs[0].ModRevision
	}
	return old, nil
}
