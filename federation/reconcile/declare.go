package reconcile

import (
	"errors"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

// restoreLeap is added to the charter's number after a restore. Members may hold charters from after the backup, and
// follow only a higher number.
const restoreLeap = 1 << 12

// Manifest is what an author declares.
type Manifest struct {
	Members []federation.Declaration
	// Voters run the built-in store now. They count while the charter names none.
	Voters []federation.ClusterName
	// MinRevision is federation.Roster.MinRevision in a restored founder, and else 0.
	MinRevision int64
}

// Declare returns the charter that a manifest leads to, and by cluster why a new declaration is not in it.
// s has the admissions in force.
func (s *Spec) Declare(st *policystore.State, m Manifest) (federation.Charter, map[federation.ClusterName]error) {
	next, refused := st.Charter.Next(s.Cluster), map[federation.ClusterName]error{}
	if m.MinRevision > next.Roster.MinRevision {
		next.Roster.MinRevision, next.Sequence = m.MinRevision, next.Sequence+restoreLeap
	}
	for _, d := range m.Members {
		if _, removed := st.Removed[d.Cluster]; removed || d.Removed || next.Roster.State(d) != federation.DeclarationNew {
			continue
		}
		trial := next.Next(s.Cluster)
		if err := s.declare(st, &trial, d, m); err != nil {
			refused[d.Cluster] = err
			continue
		}
		trial.Sequence = next.Sequence
		next = trial
	}
	next.Roster = next.Roster.Disputing(s.Cluster, m.Members, s.MayAuthor)
	return next, refused
}

// declare puts one declaration in force. Revision 1 only adds: it may be older than a command that has changed the cluster.
func (s *Spec) declare(st *policystore.State, next *federation.Charter, d federation.Declaration, m Manifest) error {
	if err := s.declareObstacle(st, d, m); err != nil {
		return err
	}
	var authors federation.Amendment
	if d.Author {
		authors.AddAuthors = []federation.ClusterName{d.Cluster}
	} else if d.Revision > 1 && (s.MayAuthor(d.Cluster) || slices.Contains(next.Authors, d.Cluster)) {
		authors.RemoveAuthors = []federation.ClusterName{d.Cluster}
	}
	if err := s.amendAuthors(next, authors); err != nil {
		return err
	}
	if len(next.Voters) == 0 {
		next.Voters = sortedSet(m.Voters)
	}
	if d.Voter {
		next.Voters = sortedSet(append(next.Voters, d.Cluster))
	} else if d.Revision > 1 {
		next.Voters = slices.DeleteFunc(next.Voters, func(c federation.ClusterName) bool { return c == d.Cluster })
	}
	next.Roster = next.Roster.With(d)
	// The location of a replacement is its own, and must not move the cluster that has the name now.
	replacing := d.Replace && next.Roster.Entry(d.Cluster).SpentBy == ""
	if _, member := st.Members[d.Cluster]; member && d.Revision > 1 && !replacing && s.Locations[d.Cluster] != d.Location {
		place(next, s.Incarnation(d.Cluster), d.Location)
	}
	s.anchor(next)
	return next.Validate()
}

func (s *Spec) declareObstacle(st *policystore.State, d federation.Declaration, m Manifest) error {
	shared := d.SecretID() != st.Charter.Roster.Entry(d.Cluster).SecretID && d.SecretHash != "" &&
		slices.ContainsFunc(m.Members, func(o federation.Declaration) bool { return o.SecretHash == d.SecretHash && o.Cluster != d.Cluster })
	switch why := s.AmendObstacle(); {
	case why != "":
		return errors.New(why)
	case len(s.Authors) == 0:
		return errors.New("the federation has no list of authors, so none may speak for the others: set authority.authors in every cluster")
	case shared:
		return errors.New("another entry has the same secretHash: make a secret for each cluster")
	case d.Cluster == s.Cluster && d.Revision > 1 && !d.Author:
		return errors.New("an author cannot dismiss itself: apply this entry in another author")
	}
	return jointoken.ValidateNewcomer(d.Cluster, d.Location)
}
