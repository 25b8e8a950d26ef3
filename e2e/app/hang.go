package main

import (
	"fmt"
	"net/http"
	"sync/atomic"
)

// hangable lets a test make a pod hang while it stays Ready. After a request for /hang, other requests get no
// answer; after one for /cure, new ones are answered again.
func hangable(next http.Handler) http.Handler {
	var hung atomic.Bool
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/hang" || r.URL.Path == "/cure":
			hung.Store(r.URL.Path == "/hang")
			_, _ = fmt.Fprintln(w, "done")
		case hung.Load():
			<-r.Context().Done()
			panic(http.ErrAbortHandler) // a return would answer with 200
		default:
			next.ServeHTTP(w, r)
		}
	})
}
