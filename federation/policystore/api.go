package policystore

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// Register writes our registration. ErrNameTaken if another cluster holds the name.
func (s *Store) Register(ctx context.Context, m federation.Member) error {
	return s.writer.register(ctx, m)
}

// Unregister removes our registration, exports, drains and drills, all at once. Our policies stay in
// force for another author to inherit, unless no other member is left. It touches nothing if another
// cluster holds the name. A cluster that may not author any more leaves without what it has authored.
// Afterwards nothing is published until Register is called, not even by a call that was under way.
func (s *Store) Unregister(ctx context.Context) error {
	return s.writer.unregister(ctx)
}

// PutExport publishes an export of this cluster and returns it with its Order and Created as
// the store has them: both are given once, by Created, at the first publication. An equal
// one is not written again.
func (s *Store) PutExport(ctx context.Context, e federation.Export) (federation.Export, error) {
	return s.writer.putExport(ctx, e)
}

// DeleteExport withdraws an export of this cluster; one that is not there is no error.
func (s *Store) DeleteExport(ctx context.Context, name federation.ServiceName) error {
	return s.writer.deleteExport(ctx, name)
}

// PutPolicy publishes a policy that this cluster authors and returns it as the store
// holds it then: with its Order, Revision and History, which are the store's to keep. An
// equal one is not written again. A version that asks what the last one asked stays
// that one, by its generation. It is ErrStale if it would overwrite a later promotion, or
// give another author's number to a second cluster.
func (s *Store) PutPolicy(ctx context.Context, p federation.Policy) (federation.Policy, error) {
	return s.writer.putPolicy(ctx, p)
}

// DeletePolicy withdraws a policy that this cluster authored; one that is not
// there is no error. Here and in PutPolicy, a fence that must outlive the policy is kept
// under federation.KeptFenceOf, in the same transaction. A kept fence stays while it is needed.
func (s *Store) DeletePolicy(ctx context.Context, id federation.PolicyID) error {
	return s.writer.deletePolicy(ctx, id)
}

// PutDrain publishes a drain that this cluster asks for and returns it with its Revision.
// An equal one is not written again. known is the ContentRevision of the State that it was
// decided from: where somebody has asked for a drain since it is ErrStale, for the two
// together may leave nobody. 0 takes the store as it is.
func (s *Store) PutDrain(ctx context.Context, d federation.Drain, known uint64) (federation.Drain, error) {
	return s.writer.putDrain(ctx, d, known)
}

// DeleteDrain ends a drain that this cluster asked for; one that is not there is no error.
func (s *Store) DeleteDrain(ctx context.Context, id federation.PolicyID) error {
	return s.writer.deleteDrain(ctx, id)
}

// PutDrill publishes a drill that this cluster asks for. An equal one is not written
// again.
func (s *Store) PutDrill(ctx context.Context, d federation.Drill) error {
	return s.writer.putDrill(ctx, d)
}

// DeleteDrill withdraws a drill of this cluster; one that is not there is no error. A run
// that is under way and that nobody else asks for ends.
func (s *Store) DeleteDrill(ctx context.Context, name string) error {
	return s.writer.deleteDrill(ctx, name)
}

// SetPresence says which revision the route table stands for, and how calls fare, for
// others to see in State.Presence. The engine calls it, as often as it likes: it never
// blocks, and writes follow each other by 500 ms at least, the last call winning; mere
// figures of drills wait for 3 s, or for the next lease renewal. A
// revision beyond the last ContentRevision is told as that one: else each presence would
// be news that all others apply and tell of in turn. Nobody may change p afterwards.
func (s *Store) SetPresence(p federation.Presence) {
	s.presence.set(p)
}

// Lead campaigns in the election of a name and calls do while this client leads, one
// call at a time. The context of do ends with ctx, when the lease of the leader is lost
// (Config.ElectionTTL after the store's last answer), when a write finds another leader,
// and when Run ends; do must return then. Afterwards, or when do returns by itself, it
// campaigns again. It returns when ctx ends, or with an error for a name that can't be
// part of a key. Whoever coordinates something for the federation calls it, beside Run.
// Records of earlier leaders that lie under other authorities than ours are signed again
// meanwhile, in our name: those may leave the bundles together with who wrote them.
//
// The old leader may believe to lead for a moment while the new one does already: what
// it does elsewhere than by Leadership must bear that.
func (s *Store) Lead(ctx context.Context, name string, do func(context.Context, Leadership)) error {
	return s.elector.lead(ctx, name, do)
}

// Seal signs content for a key, as a value must be signed for readers to accept it. content is
// canonical JSON without a signature. It serves programs that write values themselves, and tests.
func Seal(cert *tls.Certificate, key string, content []byte) ([]byte, error) {
	return signature.Sign(cert, key, content)
}

// PutAdmission publishes an admission by this cluster. An equal one is not written again. known is
// the ContentRevision of the State in which the name was found free: if any admission was written
// since, the error is ErrStale. If a cluster is registered under the name, it is ErrNameTaken.
func (s *Store) PutAdmission(ctx context.Context, a federation.Admission, known uint64) error {
	return s.writer.putAdmission(ctx, a, known, false)
}

// PutReplacement is PutAdmission for a name whose earlier cluster the charter has retired. That cluster's
// registration may still be there; no member trusts it, and the newcomer overwrites it.
func (s *Store) PutReplacement(ctx context.Context, a federation.Admission, known uint64) error {
	return s.writer.putAdmission(ctx, a, known, true)
}

// DeleteAdmission withdraws an admission by this cluster; one that is not there is no error. While
// the admitted cluster is registered, the error is ErrNameTaken.
func (s *Store) DeleteAdmission(ctx context.Context, a federation.Admission) error {
	w := s.writer
	return w.request(ctx, "delete_admission", func(ctx context.Context, c *clientv3.Client) error {
		key := w.keys.Admission(a)
		b, unregistered, err := w.readAdmission(ctx, c, a)
		if err != nil || b.modified == 0 {
			return err
		}
		if !unregistered {
			return errRegistered(a.Cluster)
		}
		_, err = w.commit(ctx, c, b, 0, []clientv3.Cmp{w.unregistered(a.Cluster)}, []clientv3.Op{clientv3.OpDelete(key)})
		if err == nil {
			w.audit.join(audit.Withdrawn, a.Cluster, "AdmissionWithdrawn", "token "+a.Token)
		}
		return err
	})
}

// DeleteRetired deletes an admission by this cluster that the charter has retired, whoever has the name now.
func (s *Store) DeleteRetired(ctx context.Context, a federation.Admission) error {
	w := s.writer
	return w.request(ctx, "delete_admission", func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, w.keys.Admission(a))
		if err == nil && b.modified != 0 {
			_, err = w.commit(ctx, c, b, 0, nil, []clientv3.Op{clientv3.OpDelete(w.keys.Admission(a))})
		}
		return err
	})
}

// CheckAdmission asks the store whether an admission is still there, and whether anything is registered
// under its cluster's name. Unlike the State it also counts a registration that this client refuses.
func (s *Store) CheckAdmission(ctx context.Context, a federation.Admission) (stored, registered bool, err error) {
	w := s.writer
	err = w.request(ctx, "check_admission", func(ctx context.Context, c *clientv3.Client) error {
		b, unregistered, err := w.readAdmission(ctx, c, a)
		stored, registered = b.modified != 0, !unregistered
		return err
	})
	return stored, registered, err
}

// Inherit signs copies of an estate under this cluster's keys. Equal copies are not written again, so a call
// that has failed can be repeated.
func (s *Store) Inherit(ctx context.Context, e Estate) error {
	w, copies := s.writer, map[string][]byte{}
	var errs []error
	add := func(key string) func([]byte, error) {
		return func(value []byte, err error) { copies[key], errs = value, append(errs, err) }
	}
	for i := range e.Policies {
		add(w.keys.Inherited(w.cluster, e.Policies[i].ID))(schema.EncodePolicy(&e.Policies[i], nil, nil))
	}
	for _, r := range e.ExportRules {
		add(w.keys.Inherited(w.cluster, federation.ExportRulesOf(r.Author)))(schema.EncodeExportRules(r, nil))
	}
	for _, a := range e.Admissions {
		a.Author = w.cluster
		add(w.keys.Admission(a))(schema.EncodeAdmission(a, nil))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for keys := range slices.Chunk(slices.Sorted(maps.Keys(copies)), copiesAtOnce) {
		if err := w.putCopies(ctx, keys, copies); err != nil {
			return err
		}
	}
	return nil
}

// copiesAtOnce keeps a transaction of the largest values below etcd's 1.5 MiB for a request.
const copiesAtOnce = 16

// DeleteInherited deletes this cluster's copy of a value. known is the ContentRevision of the State in which
// the copy was needless: if its origin may have been removed or dismissed since, the error is ErrStale.
func (s *Store) DeleteInherited(ctx context.Context, id federation.PolicyID, known uint64) error {
	w := s.writer
	key := w.keys.Inherited(w.cluster, id)
	return w.request(ctx, "delete_inherited", func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, key)
		if err != nil || b.modified == 0 {
			return err
		}
		alone, err := w.noneSince(ctx, c, schema.Admissions, "change of authors or members", known)
		if err == nil {
			_, err = w.commit(ctx, c, b, 0, alone, []clientv3.Op{clientv3.OpDelete(key)})
		}
		return err
	})
}

// PutExportRules replaces the export rules that this cluster authors; none withdraws them. Equal ones are
// not written again.
func (s *Store) PutExportRules(ctx context.Context, rules []federation.ExportRule) error {
	w := s.writer
	key, own := w.keys.ExportRules(w.cluster), federation.ExportRules{Author: w.cluster, Rules: rules}
	if len(rules) == 0 {
		return w.remove(ctx, "delete_export_rules", key)
	}
	if err := own.Validate(); err != nil {
		return fmt.Errorf("publishing export rules: %w: %w", ErrInvalid, err)
	}
	return w.request(ctx, "put_export_rules", func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, key)
		if err != nil {
			return err
		}
		value, err := schema.EncodeExportRules(own, b.value)
		if err != nil || b.holds(value) {
			return err
		}
		if _, err = w.write(ctx, c, key, b, value, 0); err == nil {
			w.audit.exportRules(own, b.value)
		}
		return err
	})
}

// PutCharter publishes this cluster's copy of a charter. An equal one is not written again. known is the
// ContentRevision of the State that it was made from: if a charter, an admission or a removal was written
// since, the error is ErrStale.
func (s *Store) PutCharter(ctx context.Context, charter federation.Charter, known uint64) error {
	w := s.writer
	key := w.keys.Charter(w.cluster)
	return w.request(ctx, "put_charter", func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, key)
		if err != nil {
			return err
		}
		value, err := schema.EncodeCharter(charter, b.value)
		if err != nil || b.holds(value) {
			return err
		}
		if _, err := schema.DecodeCharter(w.registration.federation, value); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		alone, err := w.noneSince(ctx, c, schema.Admissions, "change of authors or members", known)
		if err == nil {
			_, err = w.write(ctx, c, key, b, value, 0, alone...)
		}
		return err
	})
}

// PutRemoval publishes a removal by this cluster. The same transaction deletes this cluster's admissions
// of the removed one. A removal cannot
// be withdrawn, and one that is there already stays as it is.
func (s *Store) PutRemoval(ctx context.Context, r federation.Removal) error {
	return s.writer.putRemoval(ctx, r, 0)
}

// PutRemovalAt is PutRemoval for one that was decided on a State, whose ContentRevision is known. If a charter,
// an admission or a removal was written since, the error is ErrStale.
func (s *Store) PutRemovalAt(ctx context.Context, r federation.Removal, known uint64) error {
	return s.writer.putRemoval(ctx, r, known)
}

// InheritRemovals signs the removals that count only by an author that is about to go, so that a member that starts
// empty never finds the store without them. It gives up after one RequestTimeout, because that author must not put off
// its own end. Those that are left are written once it has gone.
func (s *Store) InheritRemovals(ctx context.Context, from federation.ClusterName) {
	ctx, cancel := s.conn.etcd.WithTimeout(ctx)
	defer cancel()
	for c, r := range s.State().Removed {
		current := s.State().Removed[c] // the copies so far may have reached the limit
		if from != "" && current.onlySigner == from && s.writer.putRemoval(ctx, r.Removal, 0) != nil {
			return
		}
	}
}

// RenewRetiring finds the values that this cluster has signed, and that readers would drop if its retiring
// keys were retired now. It tries to sign each again, and returns their keys: a later call finds none once that
// has worked. It leaves out those that it can never sign again, such as the policies of a former author.
func (s *Store) RenewRetiring(ctx context.Context) ([]string, error) {
	r := s.renewer
	member := r.keys.Member(r.cluster)
	ranges := [][2]string{{member, member + "\x00"}}
	for _, prefix := range append(r.keys.Owned(r.cluster), r.keys.All(schema.Rollouts), r.keys.All(schema.DrillRuns)) {
		ranges = append(ranges, [2]string{prefix, clientv3.GetPrefixRangeEnd(prefix)})
	}
	var out []string
	for _, span := range ranges {
		err := r.each(ctx, span[0], span[1], func(key string, value []byte) {
			if r.signer.RetiringOf(key, value) == r.cluster && !r.cannotSignAgain(ctx, key) {
				out = append(out, key)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// PutSharedAccess replaces what this cluster tells about the restrictions of a service. An empty value is deleted.
func (s *Store) PutSharedAccess(ctx context.Context, shared access.Shared) error {
	return s.writer.putSharedAccess(ctx, shared)
}

// cannotSignAgain tries it, unless the value is a coordinator's.
func (r *renewer) cannotSignAgain(ctx context.Context, key string) bool {
	if r.keys.KindOf(key).Coordinated() {
		return false
	}
	err := r.writer.signAgain(ctx, key)
	return errors.Is(err, errEndorsed) || errors.Is(err, ErrForbidden) || errors.Is(err, ErrTooLarge)
}
