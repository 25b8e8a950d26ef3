package audit

import (
	"context"
)

// Requester is who has asked for a change. Empty fields are unknown.
type Requester struct {
	Cluster string
	// Account is a Kubernetes user name.
	Account string
}

type requesterKey struct{}

// WithRequester returns a context that carries r. Audit records of deletions made with it name r as the requester.
func WithRequester(ctx context.Context, r Requester) context.Context {
	return context.WithValue(ctx, requesterKey{}, r)
}

// RequesterOf returns what WithRequester was given, or the zero value.
func RequesterOf(ctx context.Context) Requester {
	r, _ := ctx.Value(requesterKey{}).(Requester)
	return r
}
