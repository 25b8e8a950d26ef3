package federation

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
)

// MaxClosedSecrets bounds the secrets of earlier declarations that a Roster remembers. The oldest go first.
const MaxClosedSecrets = 512

// shortHashDigits is the length of a token's ID, and of the digests in a Roster.
const shortHashDigits = 20

// ShortHash returns the first 80 bits of a text's SHA-256, in the form of a token's ID.
func ShortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])[:shortHashDigits]
}

// Declaration is what an author's manifest says of one cluster.
type Declaration struct {
	Cluster ClusterName
	// Revision orders the declarations of one name, from 1.
	Revision      int64
	Location      Location
	Author, Voter bool
	// SecretHash is the SHA-256 of the secret with which the cluster joins, in hexadecimal; empty is none.
	SecretHash string
	// Replace lets the secret take the name from the cluster that has it.
	Replace bool
	Removed bool
}

// SecretID is the ShortHash of the secret; empty without one.
func (d Declaration) SecretID() string { return d.SecretHash[:min(len(d.SecretHash), shortHashDigits)] }

// digest is stored, so its text must not change.
func (d Declaration) digest() string {
	return ShortHash(fmt.Sprintf("%q %q %t %t %q %t %t", d.Location.Region, d.Location.Jurisdiction, d.Author, d.Voter, d.SecretHash, d.Replace, d.Removed))
}

// Roster is the charter's record of declarations. Its methods return changed copies.
type Roster struct {
	// Entries are sorted by cluster.
	Entries []RosterEntry `json:"entries,omitempty"`
	// Closed are the IDs of secrets that were declared once and are no more, the oldest first.
	Closed []string `json:"closed,omitempty"`
	// MinRevision is set by a restore. The secret of a lower revision may have been spent since the backup.
	MinRevision int64 `json:"minRevision,omitempty"`
}

// RosterEntry is the declaration in force for one name.
type RosterEntry struct {
	Cluster  ClusterName `json:"cluster"`
	Revision int64       `json:"revision"`
	Digest   string      `json:"digest"`
	SecretID string      `json:"secret,omitempty"`
	// SpentBy identifies the root that has redeemed the secret.
	SpentBy string `json:"spentBy,omitempty"`
	// DisputedBy is an author whose manifest says something else under this revision.
	DisputedBy ClusterName `json:"disputedBy,omitempty"`
}

// DeclarationState is how a declaration compares with a Roster.
type DeclarationState int

// The states.
const (
	// DeclarationNew has a higher revision than the one in force.
	DeclarationNew DeclarationState = iota
	// DeclarationInForce is the one in force.
	DeclarationInForce
	// DeclarationOutdated has a lower revision.
	DeclarationOutdated
	// DeclarationDiffers has the revision in force, and another content.
	DeclarationDiffers
	// DeclarationReused would be new, but has the secret of another name or of an earlier declaration, or one that a restore has closed.
	DeclarationReused
)

func (r Roster) find(c ClusterName) (int, bool) {
	return slices.BinarySearchFunc(r.Entries, c, func(e RosterEntry, c ClusterName) int { return cmp.Compare(e.Cluster, c) })
}

// Entry returns the zero value for a name that was never declared.
func (r Roster) Entry(c ClusterName) RosterEntry {
	if i, found := r.find(c); found {
		return r.Entries[i]
	}
	return RosterEntry{}
}

// Knows reports whether a secret is declared, or once was.
func (r Roster) Knows(secretID string) bool {
	return secretID != "" && (slices.Contains(r.Closed, secretID) || slices.ContainsFunc(r.Entries, func(e RosterEntry) bool { return e.SecretID == secretID }))
}

// State compares a declaration with the one in force.
func (r Roster) State(d Declaration) DeclarationState {
	switch e := r.Entry(d.Cluster); {
	case d.Revision < e.Revision:
		return DeclarationOutdated
	case d.Revision == e.Revision && d.digest() == e.Digest:
		return DeclarationInForce
	case d.Revision == e.Revision:
		return DeclarationDiffers
	case d.SecretID() != e.SecretID && r.Knows(d.SecretID()),
		d.SecretID() == e.SecretID && e.SecretID != "" && e.SpentBy == "" && e.Revision < r.MinRevision && d.Revision >= r.MinRevision:
		return DeclarationReused
	}
	return DeclarationNew
}

// With puts a new declaration in force. A secret that it keeps stays spent, and one that it drops is closed.
func (r Roster) With(d Declaration) Roster {
	next, old := RosterEntry{Cluster: d.Cluster, Revision: d.Revision, Digest: d.digest(), SecretID: d.SecretID()}, r.Entry(d.Cluster)
	if old.SecretID == next.SecretID {
		next.SpentBy = old.SpentBy
	} else {
		r = r.closing(old.SecretID)
	}
	return r.put(next)
}

// Disputing marks the names that an author's manifest declares differently, and clears its other marks and those of former authors.
func (r Roster) Disputing(author ClusterName, manifest []Declaration, isAuthor func(ClusterName) bool) Roster {
	differs := map[ClusterName]bool{}
	for _, d := range manifest {
		differs[d.Cluster] = r.State(d) == DeclarationDiffers
	}
	r.Entries = slices.Clone(r.Entries)
	for i, e := range r.Entries {
		if differs[e.Cluster] && e.DisputedBy == "" {
			r.Entries[i].DisputedBy = author
		} else if !differs[e.Cluster] && (e.DisputedBy == author || !isAuthor(e.DisputedBy)) {
			r.Entries[i].DisputedBy = ""
		}
	}
	return r
}

// ErrSecretSpent is wrapped by the error of Roster.Spend for a secret that another root has redeemed, or may have.
var ErrSecretSpent = errors.New("a secret admits only one root")

// Spend binds a declaration's secret to a root, or says why it does not admit that root.
func (r Roster) Spend(d Declaration, root string) (Roster, error) {
	switch e := r.Entry(d.Cluster); {
	case r.State(d) != DeclarationInForce || e.DisputedBy != "" || e.SecretID == "" || d.Removed:
		return r, fmt.Errorf("its entry for %s is not in force, or another author's differs: see its condition MembersAccepted", d.Cluster)
	case e.SpentBy != "" && e.SpentBy != root:
		return r, fmt.Errorf("%w, and another has used this one: make a new secret, and declare it for %s with `replace: true` and `revision: %d`",
			ErrSecretSpent, d.Cluster, max(e.Revision+1, r.MinRevision))
	case e.SpentBy == "" && e.Revision < r.MinRevision:
		return r, fmt.Errorf("%w, and the founder was restored from a backup, which cannot know whether this one was used: make a new secret, and declare it for %s with `revision: %d`",
			ErrSecretSpent, d.Cluster, r.MinRevision)
	default:
		e.SpentBy = root
		return r.put(e), nil
	}
}

// Without closes the secrets of removed clusters, and drops their entries.
func (r Roster) Without(removed func(ClusterName) bool) Roster {
	for _, e := range r.Entries {
		if removed(e.Cluster) {
			r = r.closing(e.SecretID)
		}
	}
	r.Entries = slices.DeleteFunc(slices.Clone(r.Entries), func(e RosterEntry) bool { return removed(e.Cluster) })
	return r
}

// Merge adds what an earlier roster has and r has lost. A stored charter may have none, or a stale one.
func (r Roster) Merge(earlier Roster, removed func(ClusterName) bool) Roster {
	for _, old := range earlier.Entries {
		switch e := r.Entry(old.Cluster); {
		case removed(old.Cluster):
		case old.Revision > e.Revision:
			r = r.put(old)
		case old.SecretID == e.SecretID && e.SpentBy == "" && old.SpentBy != "":
			e.SpentBy = old.SpentBy
			r = r.put(e)
		}
	}
	if len(earlier.Closed) > len(r.Closed) {
		r.Closed = earlier.Closed
	}
	r.MinRevision = max(r.MinRevision, earlier.MinRevision)
	return r
}

// Equal reports whether two rosters say the same.
func (r Roster) Equal(o Roster) bool {
	return slices.Equal(r.Entries, o.Entries) && slices.Equal(r.Closed, o.Closed) && r.MinRevision == o.MinRevision
}

func (r Roster) put(e RosterEntry) Roster {
	r.Entries = slices.Clone(r.Entries)
	if i, found := r.find(e.Cluster); found {
		r.Entries[i] = e
	} else {
		r.Entries = slices.Insert(r.Entries, i, e)
	}
	return r
}

func (r Roster) closing(secretID string) Roster {
	if secretID != "" {
		r.Closed = slices.Concat(r.Closed[max(0, len(r.Closed)+1-MaxClosedSecrets):], []string{secretID})
	}
	return r
}
