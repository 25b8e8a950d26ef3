package policystore

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// maxCharterLeap bounds how far one charter may be ahead of the last, so that no author can use up the numbers.
const maxCharterLeap = 1 << 20

// charterRecord is a validly signed charter in the store, which may or may not count.
type charterRecord struct {
	federation.Charter
	signer   federation.ClusterName
	revision uint64
}

// nextCharter returns the oldest record that is newer than the charter in force, and signed by an author.
func (m *mirror) nextCharter() (next charterRecord, found bool) {
	for _, r := range m.replica.charters {
		older := !found || cmp.Or(cmp.Compare(r.revision, next.revision), cmp.Compare(r.signer, next.signer)) < 0
		if older && r.Follows(m.charter) && r.Sequence-m.charter.Sequence <= maxCharterLeap && m.mayAmend != nil && m.mayAmend(r.signer) {
			next, found = r, true
		}
	}
	return next, found
}

// settle accepts the charters and removals that count, and reports whether there were any. It takes the
// oldest first, so that what an author writes after its own removal or dismissal counts for nothing. It
// stops when a charter changes who is trusted: records that were refused must be read again first.
func (m *mirror) settle() (accepted bool) {
	for {
		m.takeEndorsedRecords()
		charter, amended := m.nextCharter()
		switch removal, removed := m.nextRemoval(); {
		case removed && (!amended || removal.revision < charter.revision):
			m.accept(removal.Removal)
		case !amended:
			return m.recallRoster() || accepted
		case m.acceptCharter(charter.Charter):
			m.replica.distrust()
			return true
		}
		accepted = true
	}
}

// recallRoster takes the roster from the authors' records if the charter in force has none, and reports whether there was
// one. A saved copy may lack a roster that the store has.
func (m *mirror) recallRoster() bool {
	if len(m.charter.Roster.Entries) > 0 || m.mayAmend == nil {
		return false
	}
	for _, r := range m.replica.charters {
		if len(r.Roster.Entries) > 0 && m.mayAmend(r.signer) {
			m.charter.Roster = m.charter.Roster.Merge(r.Roster, m.replica.removed.has)
		}
	}
	if len(m.charter.Roster.Entries) == 0 {
		return false
	}
	if m.admit() {
		m.replica.distrust()
	}
	return true
}

// acceptCharter puts a charter in force, and reports whether that has changed who is trusted.
func (m *mirror) acceptCharter(c federation.Charter) (changed bool) {
	was := m.charter
	c.Roster = c.Roster.Merge(was.Roster, m.replica.removed.has)
	m.charter = c
	audit.Write(m.log, audit.Record{
		Kind: audit.KindCharter, Action: audit.Applied, Cluster: string(m.cluster), Actor: string(c.By),
		Object: audit.Object("Charter", strconv.FormatUint(c.Sequence, 10)), Reason: "Amended", Detail: charterChanges(was, c),
	})
	return m.admit()
}

// charterChanges says what a person would want to know of a new version.
func charterChanges(was, now federation.Charter) string {
	var words []string
	if !slices.Equal(was.Authors, now.Authors) {
		words = append(words, fmt.Sprintf("authors %v", now.Authors))
	}
	if !slices.Equal(was.Voters, now.Voters) {
		words = append(words, fmt.Sprintf("members of the store in %v", now.Voters))
	}
	for _, p := range added(was.Placements, now.Placements) {
		words = append(words, fmt.Sprintf("%s is in region %s, jurisdiction %q", p.Cluster, p.Region, p.Jurisdiction))
	}
	for _, e := range added(was.Roster.Entries, now.Roster.Entries) {
		words = append(words, fmt.Sprintf("%s is declared with revision %d (secret spent: %t, disputed: %t)", e.Cluster, e.Revision, e.SpentBy != "", e.DisputedBy != ""))
	}
	for _, r := range added(was.Retired, now.Retired) {
		words = append(words, fmt.Sprintf("%s has left or is replaced", r.Cluster))
	}
	for _, r := range added(was.Revoked, now.Revoked) {
		words = append(words, fmt.Sprintf("%s is deleted", r.ID()))
		if r.Account != "" {
			words = append(words, fmt.Sprintf("by %.256q", r.Account))
		}
	}
	return strings.Join(words, "; ")
}

func added[T comparable](was, now []T) []T {
	return slices.DeleteFunc(slices.Clone(now), func(v T) bool { return slices.Contains(was, v) })
}

// charterState fills in what a State says of the charter.
func (m *mirror) charterState(st *State) {
	st.Charter, st.CharterRevision = m.charter, 0
	for _, r := range m.replica.charters {
		if r.Sequence != m.charter.Sequence || r.By != m.charter.By {
			continue
		}
		st.CharterSigned = st.CharterSigned || r.signer == m.cluster
		if st.CharterRevision == 0 || r.revision < st.CharterRevision {
			st.CharterRevision = r.revision
		}
	}
}
