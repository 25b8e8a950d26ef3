package policystore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// SavedCopy describes the content of a Memory. No signature has been verified.
type SavedCopy struct {
	// Revision is the store's when the copy was saved.
	Revision uint64
	// Members are the clusters that were registered then, and Gateways their addresses.
	Members  []federation.ClusterName
	Gateways map[federation.ClusterName][]federation.GatewayAddress
	// Exports are by service, the oldest first.
	Exports map[federation.ServiceName][]federation.Export
	// Policies include heirs' copies, and lack what was revoked. After MarkAsBackup, they are as a client will load them.
	Policies []federation.Policy
	// Rollouts are the records of those policies that have one.
	Rollouts map[federation.PolicyID]federation.Rollout
	// Charter is the one in force.
	Charter federation.Charter
}

// ReadSavedCopy describes what a Memory has recalled.
func ReadSavedCopy(data []byte) (SavedCopy, error) {
	v, err := schema.DecodeSnapshot(data)
	if err != nil {
		return SavedCopy{}, fmt.Errorf("%w: %w", ErrMemoryBroken, err)
	}
	out, keys := SavedCopy{Revision: v.Revision, Charter: v.Charter, Gateways: map[federation.ClusterName][]federation.GatewayAddress{}}, schema.NewKeys(v.Federation)
	out.Exports = map[federation.ServiceName][]federation.Export{}
	for _, item := range v.Items {
		switch at, err := keys.Parse(item.Key); {
		case err != nil:
		case at.Kind == schema.Exports:
			if e, err := schema.DecodeExport(at, item.Value); err == nil {
				out.Exports[e.Service] = append(out.Exports[e.Service], e)
			}
		case at.Kind == schema.Members:
			member, _ := schema.DecodeMember(at, item.Value) // an unreadable one has no gateways
			out.Members, out.Gateways[at.Cluster] = append(out.Members, at.Cluster), member.Gateways
		}
	}
	for _, all := range out.Exports {
		slices.SortStableFunc(all, func(a, b federation.Export) int { return cmp.Compare(a.Order, b.Order) })
	}
	out.Rollouts = map[federation.PolicyID]federation.Rollout{}
	for _, p := range savedPolicies(&v) {
		if out.Policies = append(out.Policies, p.Policy); p.record != nil {
			out.Rollouts[p.ID] = *p.record
		}
	}
	return out, nil
}

// savedPolicy is the policy in one item of a snapshot.
type savedPolicy struct {
	federation.Policy
	item int
	// record is that of its rollout, or nil.
	record *federation.Rollout
	// changed says that the item has an earlier version.
	changed bool
}

// savedPolicies decodes the policies of a snapshot. Those of a backup are paused.
func savedPolicies(v *schema.Snapshot) (out []savedPolicy) {
	keys, records := schema.NewKeys(v.Federation), map[federation.PolicyID]*federation.Rollout{}
	for i, item := range v.Items {
		at, err := keys.Parse(item.Key)
		if err != nil {
			continue
		}
		if at.Kind == schema.Rollouts {
			if r, err := schema.DecodeRollout(at, item.Value, item.Revision); err == nil {
				records[r.Policy] = &r
			}
		} else if p, counts := decodeSaved(at, item, &v.Charter); counts {
			out = append(out, savedPolicy{Policy: p, item: i})
		}
	}
	for i := range out {
		out[i].record = records[out[i].ID]
	}
	if v.BackupOf != "" {
		return pauseFences(out, v.BackupOf)
	}
	return out
}

func decodeSaved(at schema.Ref, item schema.SnapshotItem, charter *federation.Charter) (p federation.Policy, counts bool) {
	var heir federation.ClusterName
	if at.Kind == schema.Inherited {
		heir, at.Cluster = at.Cluster, at.Origin
	} else if at.Kind != schema.Policies {
		return p, false
	}
	p, err := schema.DecodePolicy(at, item.Value, item.Revision)
	_, revoked := charter.Revokes(p.ID, p.Order)
	p.Heir = heir
	return p, err == nil && !revoked
}
