package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/internal/exposition"
)

// maxConnections is how many people and probes are served at a time.
const maxConnections = 16

func (op *operator) serveAdmin(ctx context.Context, l net.Listener) error {
	return serveHTTP(ctx, "the admin endpoint", l, op.admin(), maxConnections)
}

func serveHTTP(ctx context.Context, name string, l net.Listener, handler http.Handler, connections int) error {
	conns := &admission.Places{Most: connections}
	server := &http.Server{Handler: handler, ConnState: conns.Note, MaxHeaderBytes: 16 << 10, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 30 * time.Second, IdleTimeout: time.Minute}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serving %s on %s: %w", name, l.Addr(), err)
	}
	return nil
}

func (op *operator) newAPI() *adminapi.Server {
	return adminapi.NewServer(adminapi.Deps{
		Engine: op.engine, Replica: op.options.replica, Federation: op.federation, ParsePolicy: parsePolicy, FormatPolicy: formatPolicy,
		Certificates: op.engine.Certificates, Removal: op.engine.Removal, Authority: op.engine.Authored, DNS: op.runner.QueryDNS, Import: op.runner.ImportState,
	})
}

func (op *operator) admin() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", alive(op.engine.Still))
	mux.HandleFunc("GET /readyz", op.ready)
	op.api.Register(mux)
	both := prometheus.Gatherers{op.metrics, ctrlmetrics.Registry}
	mux.Handle("GET /metrics", exposition.Handler(gatherOnce(both)))
	if op.options.pprof {
		mux.HandleFunc("GET /debug/pprof/", pprof.Index)
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	}
	if op.options.loopbackOnly {
		return admission.LoopbackOnly(mux)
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
			http.Error(w, fmt.Sprintf("the routing engine has made no progress for %s", d.Round(time.Second)), http.StatusServiceUnavailable)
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
	if err := cmp.Or(op.runner.Ready(), op.warmUp.ready()); err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = fmt.Fprintln(w, err)
		return
	}
	_, _ = fmt.Fprintln(w, "ok")
}

// federation is the name in this replica's certificate, or "" while it has none.
func (op *operator) federation() string {
	if own, _, ok := op.identity.Own(); ok {
		return own.Federation
	}
	return ""
}
