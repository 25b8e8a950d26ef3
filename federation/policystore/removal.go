package policystore

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// Removed is a removal that this cluster has accepted, and what the store shows of it now.
type Removed struct {
	// Removal is the first one that was accepted.
	federation.Removal
	// Revision is that of the oldest record in the store that counts. It is 0 if the store has lost them all.
	Revision uint64
	// Enrolled says that a built-in store still has the cluster's credentials, which go after its user.
	Enrolled bool

	// due says that this cluster has to write the removal: the store has lost it, or still holds this
	// cluster's admission of the removed one.
	due bool
	// onlySigner is the author of the one record that counts, if there is no other and this cluster may write more.
	onlySigner federation.ClusterName
}

// RemoveFunc says whether an author's removal of a cluster counts.
type RemoveFunc func(author, cluster federation.ClusterName) bool

// removedSet holds the accepted removals. It only grows. Run's goroutine adds, and any goroutine reads.
type removedSet struct {
	current atomic.Pointer[map[federation.ClusterName]federation.Removal]
}

// all returns them by cluster. Nobody may change the map.
func (s *removedSet) all() map[federation.ClusterName]federation.Removal {
	if all := s.current.Load(); all != nil {
		return *all
	}
	return nil
}

func (s *removedSet) has(c federation.ClusterName) bool {
	_, removed := s.all()[c]
	return removed
}

func (s *removedSet) add(more ...federation.Removal) {
	next := map[federation.ClusterName]federation.Removal{}
	for _, r := range more {
		next[r.Cluster] = r
	}
	maps.Copy(next, s.all())
	s.current.Store(&next)
}

func (s *removedSet) countBy(author federation.ClusterName) (n int) {
	for _, r := range s.all() {
		if r.Author == author {
			n++
		}
	}
	return n
}

// removalRecord is a validly signed removal in the store, which may or may not count.
type removalRecord struct {
	federation.Removal
	revision uint64
	records  []schema.Digest // that it endorses; nil once they are taken
}

// counts reports whether an author may remove a cluster now.
func (m *mirror) counts(author, cluster federation.ClusterName) bool {
	_, registered := m.replica.members.values[m.keys.Member(author)]
	return registered && m.mayRemove != nil && m.mayRemove(author, cluster)
}

// nextRemoval returns the oldest record that counts and has not been accepted.
func (m *mirror) nextRemoval() (next removalRecord, found bool) {
	for _, r := range m.replica.removals {
		older := !found || cmp.Or(cmp.Compare(r.revision, next.revision), cmp.Compare(r.Author, next.Author), cmp.Compare(r.Cluster, next.Cluster)) < 0
		if older && !m.replica.removed.has(r.Cluster) && m.counts(r.Author, r.Cluster) && m.replica.removed.countBy(r.Author) < federation.MaxRemovals {
			next, found = r, true
		}
	}
	return next, found
}

// accept drops all that a cluster has written, and ends its admission and those of its own that nobody has inherited.
func (m *mirror) accept(r federation.Removal) {
	m.replica.removed.add(r)
	for _, key := range slices.Concat(slices.Collect(maps.Keys(m.replica.held)), slices.Collect(maps.Keys(m.refused))) {
		if !strings.Contains(key, string(r.Cluster)) {
			continue // cheaper than parsing
		}
		if at, err := m.keys.Parse(key); err == nil && m.replica.ofRemoved(at) {
			m.drop(key)
		}
	}
	if m.admit() {
		m.replica.distrust()
	}
	audit.Write(m.log, audit.Record{
		Kind: audit.KindRemoval, Action: audit.Removed, Cluster: string(m.cluster), Actor: string(r.Author),
		Object: audit.Object("Cluster", string(r.Cluster)), Reason: "RemovedByAuthor", Detail: r.String(),
	})
}

// noteCredentials follows which clusters have credentials in a built-in store. Only root writes those keys.
func (m *mirror) noteCredentials(key string, there bool) {
	name, ok := strings.CutPrefix(key, m.keys.All(schema.Credentials))
	switch {
	case ok && there:
		m.replica.enrolled[federation.ClusterName(name)] = true
	case ok:
		delete(m.replica.enrolled, federation.ClusterName(name))
	}
}

// removedNow is State.Removed.
func (m *mirror) removedNow() map[federation.ClusterName]Removed {
	if len(m.replica.removed.all()) == 0 {
		return nil
	}
	oldest, own := map[federation.ClusterName]uint64{}, 0
	signers := map[federation.ClusterName][]federation.ClusterName{}
	for _, record := range m.replica.removals {
		if record.Author == m.cluster {
			own++
		}
		if !m.counts(record.Author, record.Cluster) {
			continue
		}
		signers[record.Cluster] = append(signers[record.Cluster], record.Author)
		if was := oldest[record.Cluster]; was == 0 || record.revision < was {
			oldest[record.Cluster] = record.revision
		}
	}
	admitted := map[federation.ClusterName]bool{}
	for _, a := range m.replica.admissions {
		admitted[a.Cluster] = admitted[a.Cluster] || a.Author == m.cluster
	}
	out := map[federation.ClusterName]Removed{}
	for c, r := range m.replica.removed.all() {
		// Half of this cluster's limit stays free, or a rogue author could use it up for good.
		spare := own < federation.MaxRemovals/2
		lost := oldest[c] == 0 && spare
		one := Removed{Removal: r, Revision: oldest[c], Enrolled: m.replica.enrolled[c], due: (lost || admitted[c]) && m.counts(m.cluster, c)}
		if spare && len(signers[c]) == 1 {
			one.onlySigner = signers[c][0]
		}
		out[c] = one
	}
	return out
}

// ignoredRemovals is State.IgnoredRemovals.
func (m *mirror) ignoredRemovals() []federation.ClusterName {
	newest := map[federation.ClusterName]uint64{}
	note := func(c federation.ClusterName, revision uint64) {
		if !m.replica.removed.has(c) {
			newest[c] = max(newest[c], revision)
		}
	}
	for _, record := range m.replica.removals {
		note(record.Cluster, record.revision)
	}
	for key, r := range m.refused {
		if at, err := m.keys.Parse(key); err == nil && at.Kind == schema.Removals {
			note(federation.ClusterName(at.Name), r.revision)
		}
	}
	out := slices.SortedFunc(maps.Keys(newest), func(a, b federation.ClusterName) int {
		return cmp.Or(cmp.Compare(newest[b], newest[a]), cmp.Compare(a, b))
	})
	return out[:min(len(out), federation.MaxRefusals)]
}

func (s *removedSet) save() (out []schema.SnapshotRemoval) {
	all := s.all()
	for _, c := range slices.Sorted(maps.Keys(all)) {
		out = append(out, schema.SnapshotRemoval(all[c]))
	}
	return out
}

func (s *removedSet) restore(saved []schema.SnapshotRemoval) {
	all := make([]federation.Removal, len(saved))
	for i, r := range saved {
		all[i] = federation.Removal(r)
	}
	s.add(all...)
}
