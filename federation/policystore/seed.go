package policystore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// One transaction of Seed has at most seedKeys values of seedBytes together. etcd takes 128, and 1.5 MiB.
const seedKeys, seedBytes = 100, 1 << 20

// Seed writes a saved copy into a new store, and accepts that. The values keep their signatures, so those of the absent
// clusters stay in force, and nobody waits for these to write them back. It needs the root user. In a store that was
// accepted before, it does nothing and returns false.
func Seed(ctx context.Context, client *clientv3.Client, federationName string, savedCopy []byte, absent []federation.ClusterName) (seeded bool, err error) {
	keys := schema.NewKeys(federationName)
	if got, err := observe(ctx, client, keys, ""); err != nil || got.accepted != nil {
		return false, err
	}
	v, err := schema.DecodeSnapshot(savedCopy)
	if err != nil || v.Federation != federationName {
		return false, cmp.Or(err, fmt.Errorf("the saved copy is of federation %q", v.Federation))
	}
	slices.SortStableFunc(v.Items, func(a, b schema.SnapshotItem) int { return cmp.Compare(a.Revision, b.Revision) })
	var batch []clientv3.Op
	size := 0
	for i, item := range v.Items {
		batch, size = append(batch, clientv3.OpPut(item.Key, string(item.Value))), size+len(item.Value)
		// Of admissions, charters and removals the older one counts, so no two may get one revision.
		if len(batch) < seedKeys && size < seedBytes && keys.KindOf(item.Key) != schema.Admissions && i < len(v.Items)-1 {
			continue
		}
		if _, err := client.Txn(ctx).Then(batch...).Commit(); err != nil {
			return false, err
		}
		batch, size = nil, 0
	}
	_, err = accept(ctx, client, keys, &schema.Seed{StoreID: v.Known.StoreID, Revision: v.Revision, Absent: absent})
	return err == nil, err
}
