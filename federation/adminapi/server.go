package adminapi

import (
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi/internal/latency"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/version"
)

// Engine is the part of *engine.Engine that a Server reads.
type Engine interface {
	View() *reconcile.View
	Explain(only func(federation.ServicePort) bool) ([]routing.Decision, error)
	Plan(plan.Change) (plan.Plan, error)
	Fleet() (routing.Fleet, error)
}

// Deps is what a Server needs. Fields are required unless they say otherwise.
type Deps struct {
	Engine Engine
	// Replica is the name of this operator replica.
	Replica string
	// Federation returns the federation's name, or "" while the operator has no certificate.
	Federation func() string
	// ParsePolicy converts the JSON of a RoutingPolicy to the policy that author would publish.
	ParsePolicy func(author federation.ClusterName, object []byte) (federation.Policy, error)
	// Certificates returns those that the operator uses. It is optional: nil leaves their route out.
	Certificates func() explain.Certificates
	// Removal says what removing a cluster would do, or how far it has come. It is optional too.
	Removal func(federation.ClusterName) explain.Removal
	// Authority says who the authors are and what they have signed, with the policies of its first values.
	// FormatPolicy returns the spec of an equal RoutingPolicy. Both are optional.
	Authority    func() (explain.Authority, []federation.Policy)
	FormatPolicy func(federation.Policy) json.RawMessage
	// DNS sends a query to the cluster's DNS. It is optional.
	DNS func(context.Context) (explain.DNS, error)
	// Import says why a service has no ServiceImport that leads to the gateways. It is optional.
	Import func(context.Context, federation.ServiceName) (explain.Import, error)
}

// Server answers the API's routes.
type Server struct {
	deps Deps
	// planning is held while a plan or a simulation is read and computed. Either can take
	// seconds of CPU time, and many times the memory of its request.
	planning sync.Mutex
	// explaining is held during Engine.Explain, which blocks the engine. With it the engine
	// waits for one request at most, and not for all that are queued.
	explaining sync.Mutex
	latency    *latencyLog
}

// NewServer returns a Server. It opens no listener.
func NewServer(deps Deps) *Server { return &Server{deps: deps, latency: &latencyLog{}} }

// Register adds the routes to mux. A Server on several muxes shares its limits among them.
func (s *Server) Register(mux *http.ServeMux) {
	mux.HandleFunc(versionRoute.pattern(), s.version)
	mux.HandleFunc(statusRoute.pattern(), s.status)
	mux.HandleFunc(explainRoute.pattern(), s.explain)
	mux.HandleFunc(ignoredExportsRoute.pattern(), s.ignoredExports)
	mux.HandleFunc(planRoute.pattern(), s.exclusive(s.plan))
	mux.HandleFunc(simulateRoute.pattern(), s.exclusive(s.simulate))
	if s.deps.Certificates != nil {
		mux.HandleFunc(certificatesRoute.pattern(), s.certificates)
	}
	if s.deps.Removal != nil {
		mux.HandleFunc(removalRoute.pattern(), s.leading(s.removal))
	}
	if s.deps.Authority != nil {
		mux.HandleFunc(authorityRoute.pattern(), s.leading(s.authority))
	}
	if s.deps.Import != nil {
		mux.HandleFunc(importRoute.pattern(), s.leading(s.serveImport))
	}
	if s.deps.DNS != nil {
		mux.HandleFunc(dnsRoute.pattern(), s.dns)
	}
	mux.HandleFunc(latencyRoute.pattern(), s.leading(s.serveLatency))
	mux.HandleFunc(latencyHistoryRoute.pattern(), s.leading(s.serveLatencyHistory))
}

func (s *Server) version(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, explain.Version{Version: version.String()})
}

func (s *Server) status(w http.ResponseWriter, _ *http.Request) {
	view := s.deps.Engine.View()
	status := view.Status()
	status.Replica, status.Version = s.deps.Replica, version.String()
	if name := s.deps.Federation(); name != "" {
		status.Federation = name
	}
	status.FailingHTTPRules, status.HTTPRouteWarnings = failingRules(view.HTTPRouting.Rules), view.HTTPRouting.Warnings()
	latency.MarkSlow(status.Matrix, s.Latency().Pairs)
	writeJSON(w, status)
}

func writeJSON[T any](w http.ResponseWriter, response T) {
	w.Header().Set("Content-Type", "application/json")
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	_ = enc.Encode(response) // fails only if the client has disconnected
}

// policyParameter is the query parameter of authorityRoute: namespace/name of the policies whose spec is wanted.
const policyParameter = "policy"

func (s *Server) authority(w http.ResponseWriter, r *http.Request) {
	out, policies := s.deps.Authority()
	wanted := r.URL.Query().Get(policyParameter)
	for i, p := range policies {
		if v := &out.Values[i]; v.Kind == explain.KindPolicy && v.Title() == wanted && s.deps.FormatPolicy != nil {
			v.Spec = s.deps.FormatPolicy(p)
		}
	}
	writeJSON(w, out)
}

func (s *Server) dns(w http.ResponseWriter, r *http.Request) {
	result, err := s.deps.DNS(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	writeJSON(w, result)
}

func (s *Server) ignoredExports(w http.ResponseWriter, r *http.Request) {
	service, err := federation.ParseServiceName(r.URL.Query().Get(serviceParameter))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	writeJSON(w, append([]explain.IgnoredExport{}, s.deps.Engine.View().Ignored(service)...))
}

func (s *Server) certificates(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, s.deps.Certificates())
}

// clusterParameter is the query parameter of removalRoute.
const clusterParameter = "cluster"

func (s *Server) removal(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, s.deps.Removal(federation.ClusterName(r.URL.Query().Get(clusterParameter))))
}

// importTimeout bounds the wait for a cache that has yet to be filled.
const importTimeout = time.Second

func (s *Server) serveImport(w http.ResponseWriter, r *http.Request) {
	service, err := federation.ParseServiceName(r.URL.Query().Get(serviceParameter))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	state, err := s.importState(r.Context(), service)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	writeJSON(w, state)
}

func (s *Server) importState(ctx context.Context, service federation.ServiceName) (explain.Import, error) {
	ctx, cancel := context.WithTimeout(ctx, importTimeout)
	defer cancel()
	return s.deps.Import(ctx, service)
}

// addImport lets the diagnoses of one service's ports begin with its ServiceImport, if that is not ready.
func (s *Server) addImport(ctx context.Context, ports []explain.Service) {
	if s.deps.Import == nil || len(ports) == 0 || ports[0].Service != ports[len(ports)-1].Service || ports[0].Diagnosis == nil {
		return
	}
	state, _ := s.importState(ctx, portOf(ports[0].Service, 0, "").Service) // without it the diagnoses still hold
	for i := range ports {
		state.Lead(ports[i].Diagnosis)
	}
}
