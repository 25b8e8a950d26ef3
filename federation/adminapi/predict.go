package adminapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/callgraph"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// bodyTimeout limits how long a slow client can keep all others from planning.
	bodyTimeout = 10 * time.Second
	// staleAfter is how long the policy store may be unreachable before a plan is marked stale.
	// An ordinary reconnect takes a second or two.
	staleAfter = 10 * time.Second
)

var errBusy = errors.New("another plan or simulation is in progress: try again in a few seconds")

// exclusive runs next unless another plan or simulation is in progress (invariant 3).
func (s *Server) exclusive(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.planning.TryLock() {
			http.Error(w, errBusy.Error(), http.StatusTooManyRequests)
			return
		}
		defer s.planning.Unlock()
		next(w, r)
	}
}

// readJSON decodes a body of at most limit bytes. If it returns false, it has sent the error.
func readJSON[T any](w http.ResponseWriter, r *http.Request, limit int64) (request T, ok bool) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTimeout)) // the http.Server's is longer
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, limit)).Decode(&request); err != nil {
		status, tooLarge := http.StatusBadRequest, (*http.MaxBytesError)(nil)
		if errors.As(err, &tooLarge) {
			status = http.StatusRequestEntityTooLarge
		}
		http.Error(w, "reading the request: "+err.Error(), status)
		return request, false
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // or it would cancel the request's context
	return request, true
}

func (s *Server) plan(w http.ResponseWriter, r *http.Request) {
	request, ok := readJSON[explain.PlanRequest](w, r, explain.MaxPlanBytes)
	if !ok {
		return
	}
	view := s.deps.Engine.View()
	if view.NoAuthor {
		http.Error(w, view.NotAnAuthor()+", and may not publish policies and drains: give the --context of an author", http.StatusBadRequest)
		return
	}
	change, err := s.parseChange(view.Self, request)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	p, err := s.deps.Engine.Plan(change)
	for _, d := range change.Drain {
		if why := view.UnknownPlace(d); err == nil && len(view.Members) > 0 && why != "" {
			err = errors.New(why)
		}
	}
	switch {
	case errors.Is(err, engine.ErrNotLeading), errors.Is(err, engine.ErrNotDecided):
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case err != nil:
		http.Error(w, err.Error(), http.StatusBadRequest)
	default:
		response := explain.PlanOf(p)
		response.Stale = staleWarning(view.Store)
		if fleet, err := s.deps.Engine.Fleet(); err == nil {
			response.Calls = callgraph.NewPredictor(view.Diagnoser().CallGraph(), fleet).OfPlan(p)
		}
		writeJSON(w, response)
	}
}

// staleWarning returns "" if the operator's copy of the policy store is current.
func staleWarning(s reconcile.StoreStatus) string {
	if s.Connected || s.Age < staleAfter {
		return ""
	}
	return fmt.Sprintf("the policy store was last heard %s ago (%s); what was written since is not in this plan", s.Age.Round(time.Second), s.Message)
}

// parseChange converts a request to a change made by the cluster author.
func (s *Server) parseChange(author federation.ClusterName, r explain.PlanRequest) (plan.Change, error) {
	var c plan.Change
	for i, object := range r.Policies {
		p, err := s.deps.ParsePolicy(author, object)
		if err != nil {
			return c, fmt.Errorf("policy %d: %w", i+1, err)
		}
		c.Apply = append(c.Apply, p)
	}
	for _, text := range r.Delete {
		name, err := federation.ParseServiceName(text) // a policy's name has the same form
		if err != nil {
			return c, fmt.Errorf("deleting %q: want namespace/name", text)
		}
		c.Delete = append(c.Delete, federation.PolicyID{Origin: author, Namespace: name.Namespace, Name: name.Name})
	}
	for i, one := range r.Drain {
		d, err := one.Drain()
		if err != nil {
			return c, fmt.Errorf("drain %d: %w", i+1, err)
		}
		d.ID = federation.PolicyID{Origin: author, Name: fmt.Sprint(i)}
		c.Drain = append(c.Drain, d)
	}
	return c, nil
}

func (s *Server) simulate(w http.ResponseWriter, r *http.Request) {
	request, ok := readJSON[explain.SimulateRequest](w, r, explain.MaxSimulateBytes)
	if !ok {
		return
	}
	fleet, err := s.deps.Engine.Fleet()
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	response, err := s.predict(r.Context(), fleet, request)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	writeJSON(w, response)
}

// SimulateRegion is what POST /v1/simulate answers for the loss of one region.
func (s *Server) SimulateRegion(ctx context.Context, region federation.Region) (explain.Simulation, error) {
	if !s.planning.TryLock() {
		return explain.Simulation{}, errBusy
	}
	defer s.planning.Unlock()
	fleet, err := s.deps.Engine.Fleet()
	if err != nil {
		return explain.Simulation{}, err
	}
	all, err := s.predict(ctx, fleet, explain.SimulateRequest{Lose: []string{routing.Loss{Region: region}.String()}})
	if err != nil {
		return explain.Simulation{}, err
	}
	return all[0], nil
}

// predict fails for a request that names nothing known, and when ctx ends.
func (s *Server) predict(ctx context.Context, fleet routing.Fleet, request explain.SimulateRequest) ([]explain.Simulation, error) {
	scenarios, calls, err := request.Questions(fleet.Inputs.Members, fleet.Inputs.Exports)
	if err != nil {
		return nil, err
	}
	for _, l := range slices.Concat(scenarios...) {
		if l.Zone == "" {
			continue
		}
		if err := fleet.Inputs.CheckZone(l.Zone, l.Cluster); err != nil {
			return nil, err
		}
	}
	view := s.deps.Engine.View()
	response, routes, failed := []explain.Simulation{}, view.HTTPRouting.Routes(), view.FailedDestinations()
	pairs := callgraph.NewPredictor(view.Diagnoser().CallGraph(), fleet)
	for _, lost := range scenarios {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		outage := view.StoreOutage(lost)
		predicted := routing.Simulate(fleet, slices.Concat(lost, outage.Stopped), calls)
		predicted.Lost = lost
		predicted.Services = slices.DeleteFunc(predicted.Services, func(i routing.Impact) bool { return request.Except.Has(i.Port.Service) })
		simulation := explain.SimulationOf(fleet.Inputs.Self, predicted)
		simulation.Calls = pairs.OfLoss(predicted)
		var proofs map[federation.ServicePort]*explain.Proof
		if len(lost) == 1 {
			proofs = view.Proofs(lost[0].Region)
		}
		for i := range simulation.Services {
			impact := &simulation.Services[i]
			port := portOf(impact.Service, impact.Port, impact.Protocol)
			impact.HTTPRoutes, impact.Proof = routes[port], proofs[port]
			addFailed(impact, port, failed)
			outage.Explain(impact, port.Service)
		}
		simulation.Conclude(lossName(lost), fleet.Inputs.Members)
		response = append(response, simulation)
	}
	return response, nil
}

// lossName is the subject of a headline, such as "us-east" or "shop/cart in cluster east-1".
func lossName(lost []routing.Loss) string {
	if len(lost) > 1 {
		return "all of that"
	}
	l := lost[0]
	if l.Region != "" && l.Service == (federation.ServiceName{}) {
		return string(l.Region)
	}
	return federation.Drain{Region: l.Region, Cluster: l.Cluster, Zone: l.Zone, Service: l.Service}.Place()
}

// addFailed breaks an impact whose calls would move to a cluster that is known to fail.
func addFailed(impact *explain.Impact, port federation.ServicePort, failed []federation.Judgement) {
	for _, j := range failed {
		gains := func(c explain.ImpactCaller) bool { return c.After[string(j.Cluster)] > c.Before[string(j.Cluster)] }
		if j.Service == port && slices.ContainsFunc(impact.Callers, gains) {
			impact.FailedDestinations, impact.Broken = append(impact.FailedDestinations, explain.DestinationOf(j)), append(impact.Broken, j.String())
		}
	}
}
