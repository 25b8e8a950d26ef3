package admin

import (
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// deletionsAtOnce is below etcd's 128 operations in a transaction.
const deletionsAtOnce = 100

// Evict deletes a cluster's user, and its keys but for the values and admissions that plan lists. It only deletes, so
// it works in a full store, before the removal itself can be written.
func (a *Admin) Evict(ctx context.Context, federationName string, plan explain.Removal) error {
	c := Cluster{Federation: federationName, Name: federation.ClusterName(plan.Cluster), Author: true}
	if err := c.Validate(); err != nil {
		return err
	}
	if err := a.removeUser(ctx, c); err != nil {
		return a.told(err)
	}
	keys := schema.NewKeys(federationName)
	kept := map[string]bool{keys.Member(c.Name): true, keys.Order(): true, keys.Charter(c.Name): true, keys.Endorsement(c.Name): true}
	for _, v := range plan.Values {
		id := v.Revocation().ID()
		kept[keys.Policy(id)], kept[keys.Inherited(c.Name, id)] = true, true
		kept[keys.ExportRules(c.Name)] = kept[keys.ExportRules(c.Name)] || id == federation.ExportRulesOf(c.Name)
	}
	var deletions []clientv3.Op
	for _, g := range c.own() {
		err := a.keysOf(ctx, g.From, g.To, false, func(key string) {
			at, _ := keys.Parse(key)
			if !kept[key] && (at.Kind != schema.Admissions || !slices.Contains(plan.Admitted, at.Namespace)) {
				deletions = append(deletions, clientv3.OpDelete(key))
			}
		})
		if err != nil {
			return a.told(err)
		}
	}
	for batch := range slices.Chunk(deletions, deletionsAtOnce) {
		bounded, cancel := a.within(ctx)
		_, err := a.client.Txn(bounded).Then(batch...).Commit()
		if cancel(); err != nil {
			return fmt.Errorf("deleting the keys of cluster %s: %w", c.Name, a.told(err))
		}
	}
	return nil
}
