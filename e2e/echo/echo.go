// Package echo is the service behind every test pod: it says who answers.
//
// It owns the answers. Handler may be used from any goroutine.
package echo

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// streamBound keeps a mistyped request from running for ever.
const streamBound = 100_000

// Handler answers with identity, "<cluster>/<pod>"; /slow?ms=500 answers late,
// /stream?count=10&ms=100 line by line, and /busy?at=us-east with 503 in that cluster.
// After /break?status=401 the path /order answers with that status, until /break?status=200.
// A request's traceparent comes back in the header Received-Traceparent, and each of its
// Causeway-Caller headers in Received-Caller.
func Handler(identity string) http.Handler {
	mux := http.NewServeMux()
	answer := func(w http.ResponseWriter) { _, _ = fmt.Fprintln(w, identity) }
	var broken atomic.Int64
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { answer(w) })
	mux.HandleFunc("/order", func(w http.ResponseWriter, _ *http.Request) {
		if status := int(broken.Load()); status != 0 {
			w.WriteHeader(status)
		}
		answer(w)
	})
	mux.HandleFunc("/break", func(w http.ResponseWriter, r *http.Request) {
		broken.Store(int64(min(max(number(r, "status", http.StatusInternalServerError), http.StatusOK), 599)))
		_, _ = fmt.Fprintln(w, "done")
	})
	mux.HandleFunc("/slow", func(w http.ResponseWriter, r *http.Request) {
		if wait(r.Context(), number(r, "ms", 500)) {
			answer(w)
		}
	})
	mux.HandleFunc("/busy", func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(identity, r.URL.Query().Get("at")+"/") {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		answer(w)
	})
	mux.HandleFunc("/stream", func(w http.ResponseWriter, r *http.Request) {
		flush := http.NewResponseController(w)
		for range min(number(r, "count", 10), streamBound) {
			answer(w)
			if flush.Flush() != nil || !wait(r.Context(), number(r, "ms", 100)) {
				return
			}
		}
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if parent := r.Header.Get("Traceparent"); parent != "" {
			w.Header().Set("Received-Traceparent", parent)
		}
		w.Header()["Received-Caller"] = r.Header.Values("Causeway-Caller")
		mux.ServeHTTP(w, r)
	})
}

func wait(ctx context.Context, ms int) bool {
	t := time.NewTimer(time.Duration(ms) * time.Millisecond)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

func number(r *http.Request, name string, otherwise int) int {
	n, err := strconv.Atoi(r.URL.Query().Get(name))
	if err != nil || n < 0 {
		return otherwise
	}
	return n
}
