package policystore

// A restored founder writes its saved copy back into the empty store, before any controller runs. Another cluster may
// have been promoted since the backup, and the founder's own database is gone. So the fences in that copy are
// paused when it is loaded, and no reader ever sees them open. Only the operator can do that, because it takes a signature.

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// restoreBump is added to a promotion's number, so that it is above those of all manifests since the backup.
const restoreBump = 1000

// MarkAsBackup returns a saved copy in which a client pauses every active cluster that the founder has signed.
func MarkAsBackup(data []byte, founder federation.ClusterName) ([]byte, error) {
	v, err := schema.DecodeSnapshot(data)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMemoryBroken, err)
	}
	v.BackupOf = founder
	return schema.EncodeSnapshot(v)
}

// pauseFences gives each fence that the founder has signed a paused version.
func pauseFences(saved []savedPolicy, founder federation.ClusterName) []savedPolicy {
	out := slices.Clone(saved)
	for i := range out {
		if p := &out[i]; p.Signer() == founder && p.Active.IsSet() {
			p.Policy, p.changed = pausedVersion(p, saved), true
		}
	}
	return out
}

func pausedVersion(old *savedPolicy, all []savedPolicy) federation.Policy {
	p := old.Policy
	if p.Undo != 0 || takenBack(p, old.record) { // a change of Active skips the waves, and would bring that version back
		if version, _, holds := rollout.InForce(p, old.record, federation.Member{}); holds {
			p.PolicyVersion = version
		}
	}
	for i := range all { // a stale copy must not overtake the promotion in force with its own cluster
		o := &all[i]
		if o.Active.Supersedes(p.Active) && slices.ContainsFunc(o.Targets, func(s federation.ServiceName) bool { return slices.Contains(p.Targets, s) }) {
			p.Active, p.ActiveInstance = o.Active, o.ActiveInstance
		}
	}
	p.Active, p.Undo = pausedActive(p.Active), 0
	if _, kept := p.ID.KeptFence(); kept || p.Heir != "" { // no object, and so no generations
		return p
	}
	p.Generation, p.Observed = old.Observed+1, old.Observed+1
	return succeed(p, old.Policy, old.record)
}

func pausedActive(a federation.Active) federation.Active {
	if a.Promotion >= federation.MaxPromotion {
		a.Halted = a.Halted || !a.Paused
	} else {
		a.Promotion, a.Halted, a.Unnumbered = min(a.Promotion+restoreBump, federation.MaxPromotion), false, false
	}
	a.Paused = true
	return a
}

// signPauses puts the paused versions into a snapshot from a backup. It tries until they are signed, or ctx ends.
func (p *persister) signPauses(ctx context.Context, v *schema.Snapshot) error {
	if v.BackupOf == "" {
		return nil
	}
	for _, policy := range savedPolicies(v) {
		for item := &v.Items[policy.item]; policy.changed && ctx.Err() == nil; {
			value, err := schema.EncodePolicy(&policy.Policy, nil, policy.record)
			if err == nil {
				value, err = p.signer.Sign(item.Key, value)
			}
			if err == nil {
				item.Value = value
				break
			}
			p.log.Warn("pausing an active cluster of the restored backup failed, retrying", "policy", policy.ID, "error", err)
			p.conn.pause(ctx)
		}
	}
	return ctx.Err()
}

// signRestore gives the founder's registration in a snapshot from a backup a new federation.Member.Restored. It tells
// the members that the founder's values may be older than their copies. It tries until that is signed, or ctx ends.
func (p *persister) signRestore(ctx context.Context, v *schema.Snapshot) error {
	key := schema.NewKeys(v.Federation).Member(v.BackupOf)
	at := slices.IndexFunc(v.Items, func(i schema.SnapshotItem) bool { return i.Key == key })
	for v.BackupOf != "" && at >= 0 && ctx.Err() == nil {
		value, err := schema.MarkRestored(v.Items[at].Value, rand.Text())
		if err == nil {
			value, err = p.signer.Sign(key, value)
		}
		if err == nil {
			v.Items[at].Value = value
			break
		}
		p.log.Warn("marking this cluster as restored from a backup failed, retrying", "error", err)
		p.conn.pause(ctx)
	}
	return ctx.Err()
}
