package adminapi

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

func (s *Server) explain(w http.ResponseWriter, r *http.Request) {
	only, err := parseSelector(r.URL.Query().Get(serviceParameter))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	asked, err := parseRequest(r.URL.Query())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	services, err := s.explained(r.Context(), only, asked)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	writeJSON(w, services)
}

// Explain is what GET /v1/explain answers for one service.
func (s *Server) Explain(ctx context.Context, service federation.ServiceName) ([]explain.Service, error) {
	return s.explained(ctx, func(p federation.ServicePort) bool { return p.Service == service }, nil)
}

func (s *Server) explained(ctx context.Context, only func(federation.ServicePort) bool, asked *request) ([]explain.Service, error) {
	services, err := s.decisions(only)
	if err == nil {
		err = s.addHTTPRules(services, asked)
	}
	if err != nil {
		return nil, err
	}
	s.addImport(ctx, services)
	return services, nil
}

func (s *Server) decisions(only func(federation.ServicePort) bool) ([]explain.Service, error) {
	s.explaining.Lock()
	decisions, err := s.deps.Engine.Explain(only)
	s.explaining.Unlock()
	if err != nil {
		return nil, err
	}
	services, view := explain.Explained(decisions), s.deps.Engine.View()
	view.AddAnswers(services)
	view.Diagnoser().AddCalls(services)
	for i := range services {
		name := portOf(services[i].Service, services[i].Port, services[i].Protocol).Service
		services[i].IgnoredExports, services[i].InheritedAccess = view.Ignored(name), view.Access.InheritedBy(name)
	}
	return services, nil
}

// addHTTPRules adds each port's rules and, unless asked is nil, what they do with that request.
func (s *Server) addHTTPRules(services []explain.Service, asked *request) (err error) {
	view := s.deps.Engine.View()
	for i := range services {
		one := &services[i]
		port := portOf(one.Service, one.Port, one.Protocol)
		rules := view.HTTPRouting.Rules[port]
		for n := range rules {
			one.HTTPRules = append(one.HTTPRules, describeRule(&rules[n]))
		}
		if asked == nil {
			continue
		}
		var backends []federation.ServicePort
		if one.Request, backends = asked.result(port, rules); len(backends) > 0 {
			if one.Request.Decisions, err = s.decisions(func(p federation.ServicePort) bool { return slices.Contains(backends, p) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// portOf reads back a port that explain has written.
func portOf(service string, number uint16, protocol federation.Protocol) federation.ServicePort {
	name, _ := federation.ParseServiceName(service)
	return federation.ServicePort{Service: name, Port: number, Protocol: protocol}
}

// parseSelector reads "namespace/name" or "namespace/name:port". For "" it returns nil, which
// selects every service port.
func parseSelector(s string) (func(federation.ServicePort) bool, error) {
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
