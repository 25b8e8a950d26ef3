package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/version"
	"github.com/causeway-mesh/causeway/gateway/admission"
)

// maxConnections is how many people and probes are served at a time.
const maxConnections = 16

func (op *operator) serveAdmin(ctx context.Context, l net.Listener) error {
	conns := &admission.Places{Most: maxConnections}
	server := &http.Server{Handler: op.admin(), ConnState: conns.Note, MaxHeaderBytes: 16 << 10, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 30 * time.Second, IdleTimeout: time.Minute}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serving the admin endpoint on %s: %w", l.Addr(), err)
	}
	return nil
}

func (op *operator) admin() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", alive(op.engine.Still))
	mux.HandleFunc("GET /readyz", op.ready)
	mux.HandleFunc("GET /v1/version", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, explain.Version{Version: version.String()}) })
	mux.HandleFunc("GET /v1/status", op.status)
	mux.HandleFunc("GET /v1/explain", op.explain)
	mux.HandleFunc("POST /v1/plan", op.plan) // writes nothing; the question is too long for a URL
	mux.HandleFunc("POST /v1/simulate", op.simulate)
	both := prometheus.Gatherers{op.metrics, ctrlmetrics.Registry}
	mux.Handle("GET /metrics", promhttp.HandlerFor(gatherOnce(both), promhttp.HandlerOpts{}))
	if op.options.pprof {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	return mux
}

// stillFor is how long the engine may do no round before the process counts as dead: longer
// than it takes to stop a client of a store that does not answer.
const stillFor = 30 * time.Second

// alive has the kubelet restart a process whose engine hangs: it would hold the Lease, and feed
// nobody.
func alive(still func() time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if d := still(); d > stillFor {
			http.Error(w, fmt.Sprintf("the engine has done nothing for %s", d.Round(time.Second)), http.StatusServiceUnavailable)
			return
		}
		_, _ = fmt.Fprintln(w, "ok")
	}
}

// gatherOnce drops a metric family that both registries have: each brings the Go
// runtime's.
func gatherOnce(gatherers prometheus.Gatherers) prometheus.Gatherer {
	return prometheus.GathererFunc(func() (out []*dto.MetricFamily, err error) {
		seen := map[string]bool{}
		for _, g := range gatherers {
			families, gatherErr := g.Gather()
			err = errors.Join(err, gatherErr)
			for _, f := range families {
				if !seen[f.GetName()] {
					seen[f.GetName()] = true
					out = append(out, f)
				}
			}
		}
		return out, err
	})
}

// ready: a standby is, it can take over; one that cannot work here is not, and says
// why.
func (op *operator) ready(w http.ResponseWriter, _ *http.Request) {
	if why := op.waits.Load(); why != nil && *why != "" {
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = fmt.Fprintln(w, *why)
		return
	}
	_, _ = fmt.Fprintln(w, "ok")
}

func (op *operator) status(w http.ResponseWriter, _ *http.Request) {
	s := op.engine.View().Status()
	s.Replica, s.Version = op.options.replica, version.String()
	if own, _, ok := op.identity.Own(); ok {
		s.Federation = own.Federation
	}
	writeJSON(w, s)
}

func (op *operator) explain(w http.ResponseWriter, r *http.Request) {
	only, err := selector(r.URL.Query().Get("service"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	op.explaining.Lock()
	decisions, err := op.engine.Explain(only)
	op.explaining.Unlock()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	writeJSON(w, explain.Explained(decisions))
}

// selector reads "namespace/name" or "namespace/name:port"; empty is everything.
func selector(s string) (func(federation.ServicePort) bool, error) {
	if s == "" {
		return nil, nil
	}
	if port, err := federation.ParseServicePort(s); err == nil {
		return func(p federation.ServicePort) bool { return p == port }, nil
	}
	name, err := federation.ParseServiceName(s)
	if err != nil {
		return nil, fmt.Errorf("service %q: want namespace/name or namespace/name:port, with /UDP after a UDP port", s)
	}
	return func(p federation.ServicePort) bool { return p.Service == name }, nil
}

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	_ = enc.Encode(v) // the client has gone; nothing to be done about it
}
