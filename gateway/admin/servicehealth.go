package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admission"
)

// maxHealthChecks is how many connections of load balancers are open at a time; another one closes the oldest.
const maxHealthChecks = 128

// ServeServiceHealth answers load balancers' health checks on l until ctx ends. The port may face the
// internet, so it tells nothing but one word on each service that has asked for a health path.
func (a Admin) ServeServiceHealth(ctx context.Context, l net.Listener) error {
	mux := http.NewServeMux()
	mux.HandleFunc("/services/{namespace}/{name}", a.serviceHealth) // any method: HAProxy's default is OPTIONS
	conns := &admission.Places{Most: maxHealthChecks}
	server := &http.Server{Handler: mux, ConnState: conns.Note, ReadTimeout: 5 * time.Second, WriteTimeout: 5 * time.Second, MaxHeaderBytes: 4 << 10}
	server.SetKeepAlivesEnabled(false)
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serving the health paths on %s: %w", l.Addr(), err)
	}
	return nil
}

func (a Admin) serviceHealth(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	g := a.Running()
	if g == nil || g.Table().Version.Epoch == 0 {
		http.Error(w, "Starting", http.StatusServiceUnavailable)
		return
	}
	service := federation.ServiceName{Namespace: r.PathValue("namespace"), Name: r.PathValue("name")}
	switch health, has := g.Table().ServiceHealth[service]; {
	case !has:
		http.Error(w, "no such health path: label the ServiceExport federation.causeway.dev/health-path=true", http.StatusNotFound)
	case !health.Healthy:
		http.Error(w, health.Reason, http.StatusServiceUnavailable)
	case g.LeaseLapsed(service):
		http.Error(w, "NoLease", http.StatusServiceUnavailable)
	default:
		_, _ = fmt.Fprintln(w, health.Reason)
	}
}
