package invite

import (
	"context"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
)

// listEvery bounds what unauthenticated clients cost the API server: one request in this time.
const listEvery = time.Second

// liveTokens caches which tokens have not expired. Used and revoked ones count, so that their
// holders are told the reason.
type liveTokens struct {
	list func(context.Context) ([]tokenstore.Record, error)

	mu      sync.Mutex // held during list, for at most listEvery
	listed  time.Time
	expires map[string]time.Time // by ID
}

func (l *liveTokens) has(ctx context.Context, id string, now func() time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, known := l.expires[id]; !known && now().Sub(l.listed) >= listEvery {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), listEvery) // a client that hangs up must not spoil it for others
		defer cancel()
		if records, err := l.list(ctx); err == nil {
			l.expires = make(map[string]time.Time, len(records))
			for _, r := range records {
				l.expires[r.ID] = r.Expires
			}
		}
		l.listed = now()
	}
	return now().Before(l.expires[id])
}
