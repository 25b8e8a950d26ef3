package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/pprof"
	"runtime"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/version"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/ingress"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/internal/exposition"
)

// maxConnections is how many people and probes are served at a time: fewer than there are
// descriptors in reserve for them.
const maxConnections = admission.Reserve / 2

// Admin is the endpoint.
type Admin struct {
	// Running is the gateway; it returns nil until that has its identity.
	Running func() *gateway.Gateway
	// Waiting says in words what it waits for meanwhile.
	Waiting func() string
	Metrics prometheus.Gatherer
	// Pprof serves /debug/pprof too.
	Pprof bool
	// LoopbackOnly serves only health and metrics to connections from other hosts.
	LoopbackOnly bool
}

// Serve answers on l until ctx ends.
func (a Admin) Serve(ctx context.Context, l net.Listener) error {
	conns := &admission.Places{Most: maxConnections}
	server := &http.Server{Handler: a.Handler(), ConnState: conns.Note, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 10 * time.Second, MaxHeaderBytes: 16 << 10}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serving the admin endpoint on %s: %w", l.Addr(), err)
	}
	return nil
}

// Handler answers every path.
func (a Admin) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		if err := a.alive(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = fmt.Fprintln(w, "ok")
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		ready, why := a.ready()
		if !ready {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = fmt.Fprintln(w, why)
	})
	mux.Handle("GET /metrics", exposition.ExemplarHandler(a.Metrics))
	mux.HandleFunc("GET /config", a.with(func(g *gateway.Gateway) any { return config(g) }))
	mux.HandleFunc("GET /tunnels", a.with(func(g *gateway.Gateway) any { return tunnels(g) }))
	mux.HandleFunc("GET /v1/version", func(w http.ResponseWriter, _ *http.Request) { reply(w, versionReply{Version: version.String()}) })
	if a.Pprof {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	if a.LoopbackOnly {
		return admission.LoopbackOnly(mux)
	}
	return mux
}

// versionReply is the answer to GET /v1/version. Clients read it as an explain.Version, a package
// that a gateway must not import because it brings in the solvers.
type versionReply struct {
	Version string `json:"version"`
}

func (a Admin) alive() error {
	if a.Running == nil || a.Running() == nil {
		return nil
	}
	return a.Running().Alive()
}

func (a Admin) ready() (bool, string) {
	if g := a.Running(); g != nil {
		return g.Available()
	}
	return false, a.Waiting()
}

// with answers with what show makes of the gateway, once there is one.
func (a Admin) with(show func(*gateway.Gateway) any) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		g := a.Running()
		if g == nil {
			http.Error(w, a.Waiting(), http.StatusServiceUnavailable)
			return
		}
		reply(w, show(g))
	}
}

func reply(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	_ = enc.Encode(v) // the client has gone; nothing to be done about it
}

// Config is what GET /config answers: the table in force and the limits. Maps with
// structured keys become lists, in order.
type Config struct {
	Version   table.Version    `json:"version"`
	Peers     []table.Peer     `json:"peers"`
	Routes    []table.Route    `json:"routes"`
	PodRoutes []PodRoute       `json:"podRoutes,omitempty"`
	Served    []table.Served   `json:"served"`
	Operators []table.Operator `json:"operators"`
	Paths     []tunnel.View    `json:"paths"`
	Settings  gateway.Settings `json:"settings"`
}

// PodRoute is the route to one pod of a headless service.
type PodRoute struct {
	Cluster federation.ClusterName // the pod's
	table.Route
}

func config(g *gateway.Gateway) Config {
	t := g.Table()
	out := Config{Version: t.Version, Operators: t.Operators, Paths: g.Paths(), Settings: g.Settings()}
	for _, name := range slices.Sorted(maps.Keys(t.Peers)) {
		out.Peers = append(out.Peers, t.Peers[name])
	}
	for _, port := range slices.SortedFunc(maps.Keys(t.Routes), federation.ServicePort.Compare) {
		out.Routes = append(out.Routes, t.Routes[port])
	}
	byPod := func(a, b table.PodPort) int { return cmp.Or(a.Port.Compare(b.Port), a.Pod.Compare(b.Pod)) }
	for _, key := range slices.SortedFunc(maps.Keys(t.PodRoutes), byPod) {
		out.PodRoutes = append(out.PodRoutes, PodRoute{key.Pod.Cluster, t.PodRoutes[key]})
	}
	for _, port := range slices.SortedFunc(maps.Keys(t.Served), federation.ServicePort.Compare) {
		out.Served = append(out.Served, t.Served[port])
	}
	return out
}

// Tunnels is what GET /tunnels answers.
type Tunnels struct {
	// Dialled are our own, summed up by path to a peer gateway.
	Dialled []tunnel.View `json:"dialled"`
	// Accepted are those that peers have dialled, one by one.
	Accepted []ingress.View `json:"accepted"`
	// Load is what the ingress has in hand.
	Load       ingress.Load `json:"load"`
	Goroutines int          `json:"goroutines"`
}

func tunnels(g *gateway.Gateway) Tunnels {
	accepted, load := g.Accepted()
	return Tunnels{Dialled: g.Paths(), Accepted: accepted, Load: load, Goroutines: runtime.NumGoroutine()}
}
