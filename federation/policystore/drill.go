package policystore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// PutDrillRun writes a run with this cluster as its coordinator. after is the Revision of
// the run that it was decided from, 0 of none; another one there is ErrStale, as for
// PutRollout.
func (l Leadership) PutDrillRun(ctx context.Context, r federation.DrillRun, after uint64) error {
	if !schema.ValidKeyPart(r.Name) {
		return fmt.Errorf("writing the run of drill %q: its name can't be part of a key", r.Name)
	}
	r.Coordinator = l.writer.cluster
	key := l.writer.keys.DrillRun(r.Name)
	var replaced []byte
	return l.writeKeys(ctx, "put_drill_run", key, key, func(old fenced) (*clientv3.Op, error) {
		replaced = old.value
		if old.newerThan(after) {
			return nil, fmt.Errorf("%w: the run is of revision %d, not %d", ErrStale, old.modified, after)
		}
		value, err := l.encodeRun(key, r, old.value)
		if err != nil {
			return nil, err
		}
		op := clientv3.OpPut(key, string(value))
		return &op, nil
	}, func(uint64) { l.writer.audit.drillRun(r, replaced) })
}

// DeleteDrillRun removes the run that nobody asks for any more. If anybody does, be it one whom
// this cluster cannot verify, it is ErrStale: another coordinator would run the drill again.
func (l Leadership) DeleteDrillRun(ctx context.Context, name string) error {
	key := l.writer.keys.DrillRun(name)
	return l.writeKeys(ctx, "delete_drill_run", key, key, func(old fenced) (*clientv3.Op, error) {
		if old.modified == 0 {
			return nil, nil
		}
		unasked, err := l.unasked(ctx, name)
		if err != nil {
			return nil, err
		}
		op := clientv3.OpTxn([]clientv3.Cmp{unasked}, []clientv3.Op{clientv3.OpDelete(key)}, nil)
		return &op, nil
	}, func(uint64) {})
}

// encodeRun encodes and signs a run. What is too large for one value loses half of its readings, and
// without any, the last of its findings and proofs: a coordinator that cannot write would seem to be dead.
func (l Leadership) encodeRun(key string, r federation.DrillRun, old []byte) ([]byte, error) {
	r.Readings = slices.Clone(r.Readings)
	for i := range r.Readings {
		r.Readings[i].Drill, r.Readings[i].Run = "", "" // the run's own
	}
	for {
		value, err := schema.EncodeDrillRun(r, old)
		if err == nil {
			value, err = l.writer.signer.Sign(key, value)
		}
		if !errors.Is(err, ErrTooLarge) || len(r.Readings)+len(r.Findings)+len(r.Proofs) == 0 {
			return value, err
		}
		if len(r.Readings) == 0 { // failures are sorted first
			r.Findings, r.Proofs = r.Findings[:len(r.Findings)*9/10], r.Proofs[:len(r.Proofs)*9/10]
		}
		r.Readings, r.Loads = r.Readings[:len(r.Readings)/2], r.Loads[:len(r.Loads)/2]
	}
}

// unasked finds nobody who asks for a drill, and gives the condition that nobody has since.
func (l Leadership) unasked(ctx context.Context, name string) (since clientv3.Cmp, err error) {
	client, err := l.writer.conn.forWrites()
	if err != nil {
		return since, err
	}
	ctx, cancel := l.writer.conn.etcd.WithTimeout(ctx)
	defer cancel()
	all := l.writer.keys.All(schema.Drills)
	resp, err := client.Get(ctx, all, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return since, err
	}
	for _, kv := range resp.Kvs {
		if strings.HasSuffix(string(kv.Key), "/"+name) {
			return since, fmt.Errorf("%w: %s still requests the drill", ErrStale, kv.Key)
		}
	}
	return clientv3.Compare(clientv3.ModRevision(all), "<", resp.Header.Revision+1).WithPrefix(), nil
}
