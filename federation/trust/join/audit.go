package join

import (
	"sync"

	"github.com/causeway-mesh/causeway/internal/audit"
)

// maxAudited bounds the refusals that a Server remembers.
const maxAudited = 1024

// auditedRefusals are the refusals that have a record. A newcomer tries again and again, and gets one
// record for each token and reason. Safe for concurrent use.
type auditedRefusals struct {
	mu   sync.Mutex
	seen map[auditedRefusal]bool
}

type auditedRefusal struct {
	token  string
	reason Reason
}

// add reports whether a refusal is new.
func (a *auditedRefusals) add(r auditedRefusal) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.seen[r] {
		return false
	}
	if a.seen == nil || len(a.seen) >= maxAudited {
		a.seen = map[auditedRefusal]bool{}
	}
	a.seen[r] = true
	return true
}

// auditRefusal records that a token was refused. The record has no actor, because a refused newcomer has
// proved no name.
func (s *Server) auditRefusal(tokenID string, r *RefusalError) {
	if r.Reason == Unavailable || !s.audited.add(auditedRefusal{tokenID, r.Reason}) {
		return
	}
	own, _, _ := s.identity.Own()
	audit.Write(s.log, audit.Record{
		Kind: audit.KindJoin, Action: audit.Refused, Cluster: string(own.Cluster),
		Object: audit.Object("Token", tokenID), Reason: string(r.Reason), Detail: r.Message,
	})
}
