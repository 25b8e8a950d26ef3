package session

import (
	"github.com/causeway-mesh/causeway/gateway/internal/affinity"
	"github.com/causeway-mesh/causeway/gateway/internal/forward"
)

// classify applies what the service's owner has declared: which calls are reads, and which belong to one user.
func (r *request) classify() {
	route := &r.search.Route
	if reads := route.HTTP.Reads; reads != nil && r.req.DeclareRead(reads.Calls) {
		if r.search.Kind.Write = false; r.call.Policy.Retries.Attempts > 0 {
			r.search.Read = r.req
		}
	}
	user := affinity.Of(route, r.req.Head, r.search.Client.Addr())
	r.search.SetSession(user)
	r.call.Policy.Affinity = route.Affinity
	r.req.EditRequest(user.Hide)
}

// pin has the client's cookies name the pod that answers.
func (r *request) pin(answer *forward.Try) {
	pod := answer.Pod.Pod
	if answer.Pod.Detour {
		pod = 0
	}
	r.req.EditResponse(&affinity.Answer{Session: r.search.Session, Route: &r.search.Route, Method: r.req.Head.Method,
		Cluster: answer.Cluster, Pod: pod, Retried: r.retried != nil, AppCookies: &r.b.s.srv.appCookies})
}
