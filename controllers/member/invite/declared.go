package invite

import (
	"context"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/member/charter"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// declaration returns the entry of spec.members that has a secret, and prefers the one for a cluster.
func (c *Controller) declaration(ctx context.Context, secretID string, cluster federation.ClusterName) (found federation.Declaration, ok bool) {
	f, err := inforce.Find(ctx, c.deps.Client)
	if err != nil {
		return found, false
	}
	for _, d := range charter.Declarations(f) {
		if d.SecretID() == secretID && (!ok || d.Cluster == cluster) {
			found, ok = d, true
		}
	}
	return found, ok
}

// KeyUpdates are this cluster's, for a newcomer whose reference has an earlier root.
func (c *Controller) KeyUpdates() rotation.History {
	view := c.deps.Engine.View()
	self, _ := snapshot{view: view}.member(view.Self)
	statement, _ := rotation.ParseStatement(self.Trust)
	return statement.History
}

// redeemDeclared admits the cluster that a declared secret is for. It issues a token to the newcomer's installation, and
// redeems that.
func (c *Controller) redeemDeclared(ctx context.Context, secretID string, newcomer identity.ID, r join.Request) (join.Welcome, error) {
	d, err := c.authenticateDeclared(ctx, secretID, newcomer, r)
	if err != nil {
		return join.Welcome{}, err
	}
	if err := c.turn.Acquire(ctx, 1); err != nil {
		return join.Welcome{}, err
	}
	defer c.turn.Release(1)
	s, err := c.lookNow(ctx)
	if err != nil {
		return join.Welcome{}, err
	}
	record, err := c.issue(ctx, s, d, r)
	if err == nil {
		err = checkRecord(record, newcomer, record.Root, c.now()) // the roster binds the root
	}
	if err != nil {
		return join.Welcome{}, err
	}
	return c.redeem(ctx, s, record, newcomer, r, func() error {
		err := c.deps.Engine.SpendSecret(ctx, d, rootID(r.Bundle))
		if errors.Is(err, policystore.ErrStale) {
			return join.Refuse(join.Unavailable, "it is recording that the secret is spent")
		}
		return err
	})
}

func (c *Controller) authenticateDeclared(ctx context.Context, secretID string, newcomer identity.ID, r join.Request) (federation.Declaration, error) {
	d, declared := c.declaration(ctx, secretID, newcomer.Cluster)
	_, weak := jointoken.ParseSecret(string(r.Secret))
	switch hash := hex.EncodeToString(jointoken.Hash(r.Secret)); {
	case slices.Contains(c.deps.Engine.View().Charter.Roster.Closed, secretID):
		return d, join.Refuse(join.TokenUnknown, "the secret was revoked, or its cluster was replaced or removed: make a new one, and declare it")
	case !declared || subtle.ConstantTimeCompare([]byte(hash), []byte(d.SecretHash)) != 1:
		return d, join.Refuse(join.NotDeclared, "its spec.members lacks `secretHash: %s`: apply the newest manifest there", hash)
	case weak != nil:
		return d, join.Refuse(join.TokenInvalid, "%s", weak.Error())
	case d.Cluster != newcomer.Cluster || d.Location.Region != r.Region:
		return d, join.Refuse(join.TokenInvalid, "the secret is for cluster %s in region %s: correct spec.cluster, or use this cluster's own secret", d.Cluster, d.Location.Region)
	}
	return d, nil
}

// rootID identifies a bundle by its keys, which a renewal keeps.
func rootID(bundle string) string {
	var keys strings.Builder
	for _, key := range slices.Sorted(slices.Values(rotation.KeysOf(rotation.Certificates([]byte(bundle))))) {
		keys.WriteString(string(key))
	}
	return federation.ShortHash(keys.String())
}

// issue returns the token of the newcomer's installation, unless the roster or the name's holder stands against it.
func (c *Controller) issue(ctx context.Context, s snapshot, d federation.Declaration, r join.Request) (tokenstore.Record, error) {
	// Each author has its own ID, so it can replace an admission that another has left half done.
	id := federation.ShortHash(d.SecretHash + rootID(r.Bundle) + r.Installation + string(s.view.Self))
	if err := c.checkRoster(ctx, s, d, r); err != nil {
		return tokenstore.Record{}, err
	}
	record, err := c.tokens.Get(ctx, id)
	switch {
	case client.IgnoreNotFound(err) != nil:
		return record, err
	case err == nil && !record.Revoked && c.now().Before(record.Expires) && record.Region == d.Location.Region && record.Jurisdiction == d.Location.Jurisdiction:
		return record, nil
	case err == nil:
		if err := c.tokens.Delete(ctx, record); err != nil {
			return record, err
		}
	}
	record = tokenstore.Record{
		ID: id, Federation: s.owner.Spec.Federation, Cluster: d.Cluster, Region: d.Location.Region, Jurisdiction: d.Location.Jurisdiction,
		Expires: c.now().Add(jointoken.DefaultLifetime).UTC().Round(time.Second),
	}
	if record.Replaces, err = s.displaced(d, id, r); err != nil {
		return record, err
	}
	return c.tokens.Add(ctx, s.owner, record, c.now())
}

func (c *Controller) checkRoster(ctx context.Context, s snapshot, d federation.Declaration, r join.Request) error {
	local, err := c.deps.Store.Manifest(ctx)
	if err != nil {
		return err
	}
	roster := s.view.Charter.Roster
	roster.MinRevision = max(roster.MinRevision, local.MinRevision) // a restored founder may not have published it yet
	_, removed := s.view.Removed[d.Cluster]
	switch _, err := roster.Spend(d, rootID(r.Bundle)); {
	case removed:
		return join.Refuse(join.NameTaken, "%s", s.taken()[d.Cluster])
	case s.obstacle() != "":
		return join.Refuse(join.NotAnAuthor, "%s", s.obstacle())
	case errors.Is(err, federation.ErrSecretSpent):
		return join.Refuse(join.TokenUsed, "%s", err.Error())
	case err != nil:
		return join.Refuse(join.NotDeclared, "%s", err.Error())
	}
	return nil
}

// displaced returns the cluster whose name a new token takes: one that the declaration expressly replaces, or an earlier
// installation of the newcomer itself. It is nil for a free name.
func (s snapshot) displaced(d federation.Declaration, token string, r join.Request) (*federation.Incarnation, error) {
	holder, held := s.replaceable()[d.Cluster]
	admission, entry := s.view.Admissions[d.Cluster], s.view.Charter.Roster.Entry(d.Cluster)
	itself := entry.SpentBy != "" && admission.InstanceID == r.InstanceID && rootID(admission.Bundle) == rootID(r.Bundle)
	switch {
	case !held && !d.Replace, held && holder.Token == token:
		return nil, nil
	case !held, itself, d.Replace && entry.SpentBy == "":
		return &federation.Incarnation{Cluster: d.Cluster, Token: holder.Token}, nil
	}
	return nil, join.Refuse(join.NameTaken, "another cluster has the name %s: if that one is gone, declare an unused secret with `replace: true` and `revision: %d`", d.Cluster, entry.Revision+1)
}
