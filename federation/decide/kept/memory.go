package kept

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// Memory is what an operator remembers of a service between two calls of Service.Next. It is zero after a restart.
type Memory struct {
	// Deleted is what Service.Deleted has returned since the time Since.
	Deleted string
	Since   time.Time
	// losses are those that were seen while a deletion was undecided.
	losses Losses
	recent []deletedPolicy
	// isolatedAt is when the cluster began to state an isolation; zero if that is unknown, or longer ago than Local.Delay.
	isolatedAt time.Time
	// isolated says that the store has had the isolation that still stands, and briefIsolation that one has ended within Local.Delay.
	isolated, briefIsolation bool
}

type deletedPolicy struct {
	policy access.Policy
	at     time.Time
}

// Empty says whether there is nothing to remember.
func (m *Memory) Empty() bool {
	return m.Deleted == "" && m.losses == Losses{} && len(m.recent) == 0 && m.isolatedAt.IsZero() && !m.isolated && !m.briefIsolation
}

// Remember adds the past to l, which has the present, and returns the next memory.
func (s *Service) Remember(m Memory, l *Local, now time.Time) Memory {
	if deleted := s.Deleted(l); deleted != m.Deleted {
		m.Deleted, m.Since = deleted, now
	}
	rememberLosses(&m, l)
	if !l.AccessUnread {
		s.rememberPolicies(&m, l, now)
		s.rememberIsolation(&m, l, now)
	}
	l.Waited, l.briefIsolation, l.recent = now.Sub(m.Since), m.briefIsolation, nil
	for _, gone := range m.recent {
		l.recent = append(l.recent, gone.policy)
	}
	return m
}

// rememberLosses lets a loss count until the store has the decision about a deletion, even if the loss is repaired before.
func rememberLosses(m *Memory, l *Local) {
	if m.Deleted == "" && !l.AccessUnread {
		m.losses = Losses{}
		return
	}
	if len(l.Access) == 0 { // new policies replace those that were lost
		l.NamespaceGone = l.NamespaceGone || m.losses.NamespaceGone
		l.AccessKindGone = l.AccessKindGone || m.losses.AccessKindGone
	}
	l.RoutingKindGone = l.RoutingKindGone || m.losses.RoutingKindGone
	if !l.AccessUnread {
		m.losses = l.Losses
	}
}

func (s *Service) rememberPolicies(m *Memory, l *Local, now time.Time) {
	m.recent = slices.DeleteFunc(slices.Clone(m.recent), func(gone deletedPolicy) bool {
		return now.Sub(gone.at) >= l.Delay || hasPolicy(l.Access, gone.policy.Name) || slices.Contains(l.OtherAccess, gone.policy.Name)
	})
	if len(l.Access) == 0 { // the last policies stay in the word
		return
	}
	was, deleted := s.SharedBy(l.Cluster), s.deletedAccess(l)
	for _, p := range was.Policies {
		known := slices.ContainsFunc(m.recent, func(gone deletedPolicy) bool { return gone.policy.Name == p.Name })
		if !known && !was.Lifting && p.Name != isolationPolicy && slices.Contains(deleted, p.Name) {
			m.recent = append(m.recent, deletedPolicy{policy: p, at: now})
		}
	}
}

func (s *Service) rememberIsolation(m *Memory, l *Local, now time.Time) {
	if now.Sub(m.isolatedAt) >= l.Delay {
		m.isolatedAt = time.Time{}
	}
	was := s.SharedBy(l.Cluster)
	stands := len(l.Access) == 0 && s.isolates(l, was)
	m.isolated = stands && (m.isolated || was.Owns())
	switch {
	case stands && (!m.isolated || m.briefIsolation):
		m.isolatedAt, m.briefIsolation = now, false
	case !IsIsolation(was.Policies) || was.Retired:
		m.briefIsolation = false
	case !stands && !m.isolatedAt.IsZero():
		m.briefIsolation = true
	}
}
