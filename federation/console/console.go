package console

import (
	"context"
	"embed"
	"encoding/json"
	"io/fs"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// refreshEvery is how often the timeline looks at the engine, and an open page is updated at least.
	refreshEvery = time.Second
	// newsEvery is how often a waiting page's request looks for a new event.
	newsEvery = 100 * time.Millisecond
)

//go:embed web
var web embed.FS

// Deps is what a Console needs. All fields are required.
type Deps struct {
	// View returns what the engine knows now.
	View func() *reconcile.View
	// API is served beside the page. Its Run is the caller's to call.
	API *adminapi.Server
	// Replica is the name of this operator replica.
	Replica string
	// Federation returns the federation's name, or "" while the operator has no certificate.
	Federation func() string
}

// Console serves the page and its data.
type Console struct {
	deps Deps

	mu       sync.Mutex // guards what follows
	view     *reconcile.View
	viewAt   time.Time // when view was first seen
	timeline timeline
	homes    homes
}

// New returns a Console. It starts nothing and opens no listener.
func New(deps Deps) *Console { return &Console{deps: deps} }

// Run keeps the timeline while no page is open, until ctx ends.
func (c *Console) Run(ctx context.Context) error {
	ticker := time.NewTicker(refreshEvery)
	defer ticker.Stop()
	for {
		c.observe()
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
	}
}

// Handler serves the page at /, its data under /api, and the routes of adminapi.
func (c *Console) Handler() http.Handler {
	mux := http.NewServeMux()
	c.deps.API.Register(mux)
	mux.HandleFunc("GET /api/overview", c.serveOverview)
	mux.HandleFunc("GET /api/services", c.serveServices)
	mux.HandleFunc("GET /api/services/{namespace}/{name}", c.serveService)
	mux.HandleFunc("GET /api/map", c.serveMap)
	mux.HandleFunc("GET /api/timeline", c.serveTimeline)
	mux.HandleFunc("GET /api/drills", c.serveDrills)
	mux.HandleFunc("GET /api/drills/{name}", c.serveDrill)
	files, _ := fs.Sub(web, "web") // fails only for an invalid path
	mux.Handle("GET /", http.FileServerFS(files))
	return guard(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A port-forward chooses the leader for each new connection, so a browser must not keep one to a standby.
		if !c.deps.View().Leading {
			w.Header().Set("Connection", "close")
		}
		mux.ServeHTTP(w, r)
	}))
}

// moment is what the console knows at one time. Nobody changes it.
type moment struct {
	*reconcile.View
	// age is for how long the engine has made no newer View.
	age time.Duration
	// events are those that the console has noted itself, the oldest first; revision grows with each.
	events   []event
	revision uint64
	causes   failoverCauses
	homes    homes
}

// observe takes in the engine's View if it is a new one.
func (c *Console) observe() moment {
	c.mu.Lock()
	defer c.mu.Unlock()
	if v := c.deps.View(); v != c.view {
		now := time.Now()
		c.timeline.observe(v, now)
		if c.view == nil || v.Table != c.view.Table || !v.Leading {
			c.homes = c.homes.next(v.Decisions)
		}
		c.view, c.viewAt = v, now
	}
	return moment{View: c.view, age: time.Since(c.viewAt), events: c.timeline.events, revision: c.timeline.revision, causes: c.timeline.causes, homes: c.homes}
}

// awaitNews returns once the timeline is past the revision that the page has, or after refreshEvery.
// This long poll shows a failover at once, and needs nothing of a port-forward but plain requests.
func (c *Console) awaitNews(ctx context.Context, revision string) moment {
	ctx, cancel := context.WithTimeout(ctx, refreshEvery)
	defer cancel()
	ticker := time.NewTicker(newsEvery)
	defer ticker.Stop()
	for {
		if m := c.observe(); strconv.FormatUint(m.revision, 10) != revision || ctx.Err() != nil {
			return m
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}

func writeJSON[T any](w http.ResponseWriter, response T) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(response) // fails only if the client has disconnected
}

// first returns at most n elements, and never nil, so that JSON shows a list.
func first[T any](all []T, n int) []T { return append([]T{}, all[:min(n, len(all))]...) }
