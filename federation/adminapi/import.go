package adminapi

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

var importRoute = route{http.MethodGet, "/v1/import", QueryTimeout}

// importTimeout bounds the wait for a cache that has yet to be filled.
const importTimeout = time.Second

// Import says why "namespace/name" has no ServiceImport that leads to the gateways. Only the leader answers.
func (c *Client) Import(ctx context.Context, service string) (explain.Import, error) {
	return call[explain.Import](ctx, c, importRoute, url.Values{serviceParameter: {service}}, nil)
}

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
