package policystore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/audit"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
)

var errAdmissionChanged = errors.New("an admission cannot be changed or replaced")

// AdmitFunc gets the validly signed admissions, the oldest first, and the trust domains of the
// registered clusters. It returns the admissions that count, by cluster, and whether
// Deps.VerifyChain now judges otherwise; Deps.TrustChanged must then fire too.
type AdmitFunc func([]federation.Admission, map[federation.ClusterName]federation.TrustDomain) (map[federation.ClusterName]federation.Admission, bool)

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

func (w *writer) putAdmission(ctx context.Context, a federation.Admission, known uint64, replaces bool) error {
	key := w.keys.Admission(a)
	at, err := w.keys.Parse(key)
	if err != nil || a.Author != w.cluster {
		return fmt.Errorf("admitting %q: %w: not an admission by this cluster, %q", a.Cluster, ErrInvalid, w.cluster)
	}
	return w.request(ctx, "put_admission", func(ctx context.Context, c *clientv3.Client) error {
		b, unregistered, err := w.readAdmission(ctx, c, a)
		if err != nil {
			return err
		}
		value, err := schema.EncodeAdmission(a, b.value)
		if err != nil || b.holds(value) {
			return err
		}
		if _, err := schema.DecodeAdmission(at, value); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		if !unregistered && !replaces {
			return errRegistered(a.Cluster)
		}
		alone, err := w.noneSince(ctx, c, schema.Admissions, "admission", known)
		if err != nil {
			return err
		}
		if !replaces {
			alone = append(alone, w.unregistered(a.Cluster))
		}
		_, err = w.write(ctx, c, key, b, value, 0, alone...)
		if err == nil {
			w.audit.admitted(a, b.value)
		}
		return err
	})
}

func (w *writer) readAdmission(ctx context.Context, c *clientv3.Client, a federation.Admission) (b before, unregistered bool, err error) {
	found, err := w.readKeys(ctx, c, w.keys.Admission(a), w.keys.Member(a.Cluster))
	if err != nil {
		return before{}, false, err
	}
	return found[0], found[1].modified == 0, nil
}

func (w *writer) unregistered(c federation.ClusterName) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(w.keys.Member(c)), "=", 0)
}

func errRegistered(c federation.ClusterName) error {
	return fmt.Errorf("%w: a cluster is registered as %q", ErrNameTaken, c)
}

// putAdmission takes in an admission. It must be signed even where other values need not be.
func (r *replica) putAdmission(o opened) error {
	if o.Author == nil {
		return signature.ErrUnsigned
	}
	a, err := schema.DecodeAdmission(o.at, o.content)
	if err != nil {
		return err
	}
	a.AuthorDomain, a.Revision = o.Author.TrustDomain, o.revision
	old, held := r.admissions[o.key]
	if old.AuthorDomain, old.Revision = a.AuthorDomain, a.Revision; held && old != a || r.outranked(a) {
		return errAdmissionChanged
	}
	r.admissions[o.key] = a
	return nil
}

// outranked reports whether another admission of the same cluster is in force. Such a rival is not
// even held: the one in force gets a later revision whenever it is signed again or repaired. An heir's
// copy is no rival, and neither is one that the charter has retired.
func (r *replica) outranked(a federation.Admission) bool {
	inForce, stands := r.admissions[r.keys.Admission(r.inForce[a.Cluster])]
	return stands && !slices.Contains(r.retired, a.Incarnation()) && (inForce.Anchor() != a.Anchor() || inForce.TrustDomain != a.TrustDomain)
}

// admit tells Deps.Admit what the replica holds, and reports whether that changed who is trusted.
func (m *mirror) admit() (changed bool) {
	if m.onAdmit == nil {
		return false
	}
	domains := make(map[federation.ClusterName]federation.TrustDomain, len(m.replica.members.values))
	for _, member := range m.replica.members.values {
		domains[member.Name] = member.TrustDomain
	}
	all := slices.SortedFunc(maps.Values(m.replica.admissions), func(a, b federation.Admission) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), cmp.Compare(m.keys.Admission(a), m.keys.Admission(b)))
	})
	all = slices.DeleteFunc(all, func(a federation.Admission) bool { return m.replica.removed.has(a.Cluster) })
	m.replica.retired = m.charter.Retired
	if m.onCharter != nil {
		charter := m.charter
		charter.Anchors = slices.DeleteFunc(slices.Clone(charter.Anchors), func(a federation.Anchor) bool { return m.replica.removed.has(a.Cluster) })
		m.onCharter(charter)
	}
	m.replica.inForce, changed = m.onAdmit(all, domains)
	for key, a := range m.replica.admissions {
		if m.replica.outranked(a) {
			m.replica.remove(key)
		}
	}
	if changed {
		m.replica.verifier.Forget()
	}
	return changed
}

// maxAdmitPasses bounds a chain of admitted clusters that have admitted others, or have made them authors.
const maxAdmitPasses = 64

// admitAll settles who is trusted before the values of a full read are judged: a State, also one
// that is restored without the store, must not lack the admitted clusters for a moment. Each pass
// may make the author of further admissions trusted. What is refused here is counted afterwards.
func (m *mirror) admitAll(items []item) {
	members, admissions := m.ofKind(items, schema.Members), m.ofKind(items, schema.Admissions)
	if len(admissions) == 0 {
		members = nil // they matter only against an admission of the same name
	}
	endorsements := slices.DeleteFunc(m.ofKind(items, schema.Exports), func(i item) bool {
		at, _ := m.keys.Parse(i.key)
		return at.Kind != schema.Endorsements
	})
	for range maxAdmitPasses {
		for _, o := range m.replica.openAll(endorsements) { // before the charters that they name are opened
			_ = m.replica.put(o)
		}
		for _, o := range m.replica.openAll(slices.Concat(members, admissions)) {
			_ = m.replica.put(o)
		}
		if m.admit() {
			m.replica.distrust()
		} else if !m.settle() {
			return
		}
	}
}

func (m *mirror) ofKind(items []item, kind schema.Kind) (out []item) {
	for _, i := range items {
		if m.keys.KindOf(i.key) == kind {
			out = append(out, i)
		}
	}
	return out
}
