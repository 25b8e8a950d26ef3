package adminapi

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi/internal/latency"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// latencyLog is the matrix with its clock and its lock.
type latencyLog struct {
	start  time.Time
	mu     sync.Mutex
	matrix latency.Matrix
}

// Run samples the round trips between regions until ctx ends. Without it the latency routes
// answer with an empty matrix.
func (s *Server) Run(ctx context.Context) error {
	// Samples fall in the middle of their slots, so that a late tick neither skips nor repeats one.
	s.latency.mu.Lock()
	s.latency.start = time.Now().Add(-latency.Interval / 2)
	s.latency.mu.Unlock()
	ticker := time.NewTicker(latency.Interval)
	defer ticker.Stop()
	for {
		s.latency.observe(s.deps.Engine.View())
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
	}
}

func (l *latencyLog) observe(v *reconcile.View) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if v.Leading {
		l.matrix.Observe(v, time.Since(l.start))
	} else {
		l.matrix = latency.Matrix{} // gateways report to the leader alone
	}
}

// Latency returns the answer of GET /v1/latency, for a caller in the same process.
func (s *Server) Latency() explain.Latency {
	s.latency.mu.Lock()
	defer s.latency.mu.Unlock()
	return s.latency.matrix.Latency(time.Since(s.latency.start))
}

func (s *Server) serveLatency(w http.ResponseWriter, _ *http.Request) { writeJSON(w, s.Latency()) }

func (s *Server) serveLatencyHistory(w http.ResponseWriter, r *http.Request) {
	from, to := r.URL.Query().Get(fromParameter), r.URL.Query().Get(toParameter)
	if from == "" || to == "" {
		http.Error(w, "name two regions: ?from=REGION&to=REGION", http.StatusBadRequest)
		return
	}
	s.latency.mu.Lock()
	history := s.latency.matrix.History(federation.Region(from), federation.Region(to), time.Since(s.latency.start))
	s.latency.mu.Unlock()
	writeJSON(w, history)
}

// leading runs next only on the leader.
func (s *Server) leading(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.deps.Engine.View().Leading {
			http.Error(w, engine.ErrNotLeading.Error(), http.StatusServiceUnavailable)
			return
		}
		next(w, r)
	}
}
