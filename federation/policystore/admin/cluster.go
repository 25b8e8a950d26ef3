package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// AddCluster makes a cluster's user and roles what c says; what is more than that is
// taken away. It works before authentication is on, too.
func (a *Admin) AddCluster(ctx context.Context, c Cluster) error {
	if err := c.Validate(); err != nil {
		return err
	}
	if err := a.addCluster(ctx, c); err != nil {
		return fmt.Errorf("adding cluster %s to federation %s: %w", c.Name, c.Federation, a.told(err))
	}
	return nil
}

func (a *Admin) addCluster(ctx context.Context, c Cluster) error {
	has, err := a.rolesOf(ctx, string(c.Name))
	if err != nil {
		return err
	}
	for _, role := range has {
		if f := federationOfRole(role); f != "" && f != c.Federation {
			return fmt.Errorf("user %s belongs to federation %s already, and its certificate would open both: choose another name for one of them, or another store", c.Name, f)
		}
	}
	if err := a.ensureCommon(ctx, c.Federation); err != nil {
		return err
	}
	if err := a.ensureRole(ctx, c.role(), c.own()); err != nil {
		return err
	}
	if _, err := a.ensureUser(ctx, string(c.Name)); err != nil {
		return err
	}
	for _, role := range c.roles() {
		if err := a.ensureMember(ctx, string(c.Name), has, role); err != nil {
			return err
		}
	}
	return a.dropRoles(ctx, string(c.Name), has, c.roles())
}

// rolesOf is empty for a user that does not exist.
func (a *Admin) rolesOf(ctx context.Context, user string) ([]string, error) {
	ctx, cancel := a.within(ctx)
	defer cancel()
	resp, err := a.client.UserGet(ctx, user)
	switch {
	case errors.Is(err, rpctypes.ErrUserNotFound):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("reading user %s: %w", user, err)
	}
	return resp.Roles, nil
}

func (a *Admin) dropRoles(ctx context.Context, user string, has, want []string) error {
	ctx, cancel := a.within(ctx)
	defer cancel()
	for _, role := range has {
		if slices.Contains(want, role) {
			continue
		}
		if federationOfRole(role) == "" {
			a.cfg.Say("warning: user %s also has the role %s, which Causeway does not manage", user, role)
			continue
		}
		if _, err := a.client.UserRevokeRole(ctx, user, role); err != nil {
			return fmt.Errorf("taking role %s from user %s: %w", role, user, err)
		}
		a.cfg.Say("took from user %s the role %s", user, role)
	}
	return nil
}

// Removal is what RemoveCluster would take away.
type Removal struct {
	User bool       `json:"user"`
	Role bool       `json:"role"`
	Keys []KeyCount `json:"keys"`
}

// Empty says that there is nothing to remove.
func (r Removal) Empty() bool { return !r.User && !r.Role && len(r.Keys) == 0 }

// PreviewRemoval changes nothing.
func (a *Admin) PreviewRemoval(ctx context.Context, federationName string, name federation.ClusterName) (Removal, error) {
	c := Cluster{Federation: federationName, Name: name, Author: true}
	if err := c.Validate(); err != nil {
		return Removal{}, err
	}
	r, err := a.preview(ctx, c)
	return r, a.told(err)
}

func (a *Admin) preview(ctx context.Context, c Cluster) (Removal, error) {
	has, err := a.rolesOf(ctx, string(c.Name))
	if err != nil {
		return Removal{}, err
	}
	r := Removal{User: slices.Contains(has, c.role())}
	if r.Role, err = a.roleExists(ctx, c.role()); err != nil {
		return Removal{}, err
	}
	all := tally{}
	for _, g := range c.leaves() {
		if err := a.keysOf(ctx, g.From, g.To, false, all.add); err != nil {
			return Removal{}, err
		}
	}
	r.Keys = all.list()
	return r, nil
}

func (a *Admin) roleExists(ctx context.Context, role string) (bool, error) {
	ctx, cancel := a.within(ctx)
	defer cancel()
	_, err := a.client.RoleGet(ctx, role)
	if errors.Is(err, rpctypes.ErrRoleNotFound) {
		return false, nil
	}
	return err == nil, err
}

// leaves are the ranges that a cluster's removal empties: its own, its credentials, and the rollouts of
// its policies. The counter of the order stays, and so do the admissions and the endorsement that it has signed:
// other members depend on them.
func (c Cluster) leaves() []Grant {
	p, keys := prefixOf(c.Federation), schema.NewKeys(c.Federation)
	c.Author = true
	out := slices.DeleteFunc(c.own(), func(g Grant) bool {
		return g.From == keys.Order() || g.From == keys.Of(schema.Admissions, c.Name) || g.From == keys.Of(schema.Exports, c.Name)
	})
	for _, span := range keys.ExportRanges(c.Name) {
		out = append(out, Grant{From: span[0], To: span[1], Write: true})
	}
	return append(out, writeBelow(p+"rollouts/"+string(c.Name)+"/"), Grant{From: p + "credentials/" + string(c.Name), Write: true})
}

// RemoveCluster takes a cluster's user, role and keys away, and revokes the certificates that a built-in store
// has issued to it. The user goes first, so that
// an operator that still runs writes nothing again. What is gone already is no error.
func (a *Admin) RemoveCluster(ctx context.Context, federationName string, name federation.ClusterName) error {
	c := Cluster{Federation: federationName, Name: name}
	if err := c.Validate(); err != nil {
		return err
	}
	if err := a.remove(ctx, c); err != nil {
		return fmt.Errorf("removing cluster %s from federation %s (run it again to finish): %w", name, federationName, a.told(err))
	}
	return nil
}

func (a *Admin) remove(ctx context.Context, c Cluster) error {
	if err := a.removeUser(ctx, c); err != nil {
		return err
	}
	ctx, cancel := a.within(ctx)
	defer cancel()
	return a.empty(ctx, c)
}

func (a *Admin) removeUser(ctx context.Context, c Cluster) error {
	has, err := a.rolesOf(ctx, string(c.Name))
	if err != nil {
		return err
	}
	ctx, cancel := a.within(ctx)
	defer cancel()
	// A user without our role is not this cluster's.
	if slices.Contains(has, c.role()) {
		if _, err := a.client.UserDelete(ctx, string(c.Name)); err != nil {
			return err
		}
		a.cfg.Say("deleted user %s", c.Name)
	}
	switch _, err := a.client.RoleDelete(ctx, c.role()); {
	case err == nil:
		a.cfg.Say("deleted role %s", c.role())
	case !errors.Is(err, rpctypes.ErrRoleNotFound):
		return err
	}
	return nil
}

// empty deletes a cluster's keys in one transaction: nobody sees half of it.
func (a *Admin) empty(ctx context.Context, c Cluster) error {
	ops, err := a.admissionDeletions(ctx, c)
	if err != nil {
		return err
	}
	revocations, err := a.revocations(ctx, c)
	if err != nil {
		return err
	}
	ops = append(ops, revocations...)
	for _, g := range c.leaves() {
		if g.From == schema.NewKeys(c.Federation).Credentials(c.Name) {
			continue
		}
		if g.To == "" {
			ops = append(ops, clientv3.OpDelete(g.From))
		} else {
			ops = append(ops, clientv3.OpDelete(g.From, clientv3.WithRange(g.To)))
		}
	}
	resp, err := a.client.Txn(ctx).Then(ops...).Commit()
	if err != nil {
		return err
	}
	var deleted int64
	for _, r := range resp.Responses {
		deleted += r.GetResponseDeleteRange().GetDeleted()
	}
	a.cfg.Say("deleted %d keys of cluster %s", deleted, c.Name)
	return nil
}

// admissionDeletions delete those admissions of a cluster whose author has left. An author that is
// still a member withdraws its own, together with what else it keeps of the cluster.
func (a *Admin) admissionDeletions(ctx context.Context, c Cluster) (ops []clientv3.Op, err error) {
	keys := schema.NewKeys(c.Federation)
	all, err := a.client.Get(ctx, keys.All(schema.Admissions), clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, err
	}
	for _, kv := range all.Kvs {
		if at, err := keys.Parse(string(kv.Key)); err == nil && at.Kind == schema.Admissions && at.Namespace == string(c.Name) {
			gone := clientv3.Compare(clientv3.ModRevision(keys.Member(at.Cluster)), "=", 0)
			ops = append(ops, clientv3.OpTxn([]clientv3.Cmp{gone}, []clientv3.Op{clientv3.OpDelete(string(kv.Key))}, nil))
		}
	}
	return ops, nil
}

// Directory reads it at one revision. Every user of the store may. A value that cannot be read counts as empty.
func (a *Admin) Directory(ctx context.Context, federationName string) (Directory, error) {
	keys := schema.NewKeys(federationName)
	ctx, cancel := a.within(ctx)
	defer cancel()
	resp, err := a.client.Txn(ctx).Then(
		clientv3.OpGet(keys.All(schema.Credentials), clientv3.WithPrefix()), clientv3.OpGet(keys.All(schema.RevokedKeys), clientv3.WithPrefix()),
	).Commit()
	if err != nil {
		return Directory{}, fmt.Errorf("reading the clusters' certificates: %w", a.told(err))
	}
	d := Directory{Credentials: map[federation.ClusterName]Credentials{}, Revoked: map[identity.KeyID]time.Time{}, revisions: map[federation.ClusterName]int64{}}
	for _, kv := range resp.Responses[0].GetResponseRange().Kvs {
		var c Credentials
		name := federation.ClusterName(path.Base(string(kv.Key)))
		_ = json.Unmarshal(kv.Value, &c)
		d.Credentials[name], d.revisions[name] = c, kv.ModRevision
	}
	for _, kv := range resp.Responses[1].GetResponseRange().Kvs {
		d.Revoked[identity.KeyID(path.Base(string(kv.Key)))], _ = time.Parse(time.RFC3339, string(kv.Value))
	}
	return d, nil
}

// SwapCredentials publishes a cluster's credentials, unless d has them already. If they have changed since d was
// read, the error is ErrChanged.
func (a *Admin) SwapCredentials(ctx context.Context, federationName string, d Directory, name federation.ClusterName, c Credentials) error {
	if d.Credentials[name] == c {
		return nil
	}
	value, err := json.Marshal(c)
	if err != nil {
		return err
	}
	key := schema.NewKeys(federationName).Credentials(name)
	ctx, cancel := a.within(ctx)
	defer cancel()
	resp, err := a.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", d.revisions[name])).Then(clientv3.OpPut(key, string(value))).Commit()
	if err == nil && !resp.Succeeded {
		err = ErrChanged
	}
	if err != nil {
		return fmt.Errorf("publishing the certificates of cluster %s: %w", name, a.told(err))
	}
	d.Credentials[name], d.revisions[name] = c, resp.Header.Revision
	return nil
}

// SetRevoked makes the members refuse a key until its last certificate ends. The zero time deletes the entry.
func (a *Admin) SetRevoked(ctx context.Context, federationName string, key identity.KeyID, until time.Time) error {
	ctx, cancel := a.within(ctx)
	defer cancel()
	if _, err := a.client.Do(ctx, revocation(federationName, key, until)); err != nil {
		return fmt.Errorf("revoking key %s: %w", key, a.told(err))
	}
	return nil
}

func revocation(federationName string, key identity.KeyID, until time.Time) clientv3.Op {
	at := schema.NewKeys(federationName).All(schema.RevokedKeys) + string(key)
	if until.IsZero() {
		return clientv3.OpDelete(at)
	}
	return clientv3.OpPut(at, until.UTC().Format(time.RFC3339))
}

// revocations revoke a cluster's keys and delete its credentials. While it runs a member there are none: the
// other members would refuse that one, and might lose their quorum.
func (a *Admin) revocations(ctx context.Context, c Cluster) (ops []clientv3.Op, err error) {
	issued, err := a.Credentials(ctx, c.Federation, c.Name)
	if _, unreadable := errors.AsType[*json.SyntaxError](err); err != nil && !unreadable {
		return nil, err
	}
	if issued != (Credentials{}) {
		members, err := a.Membership(ctx)
		if _, runs := members.Named(string(c.Name)); runs || err != nil {
			return nil, err
		}
	}
	for key, until := range issued.Keys() {
		ops = append(ops, revocation(c.Federation, key, until))
	}
	return append(ops, clientv3.OpDelete(schema.NewKeys(c.Federation).Credentials(c.Name))), nil
}
