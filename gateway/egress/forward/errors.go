package forward

import (
	"errors"
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// LostError is the end of a request that a pod may have seen.
type LostError struct {
	Cluster federation.ClusterName
	Cause   error
}

// Lost returns a *LostError.
func Lost(c federation.ClusterName, cause error) error { return &LostError{c, cause} }

func (e *LostError) Error() string {
	cause := e.Cause.Error()
	if errors.Is(e.Cause, httpproxy.ErrUnprocessed) {
		return fmt.Sprintf("a pod in cluster %s has refused the request unread, and the gateway keeps too little of it to send it again", e.Cluster)
	}
	if errors.Is(e.Cause, tunnel.ErrReset) {
		cause = "the connection was reset"
	}
	return fmt.Sprintf("the request was sent to cluster %s and may have been processed, but %s", e.Cluster, cause)
}

func (e *LostError) Unwrap() error { return e.Cause }

// ClusterError is why a cluster has not taken a request.
type ClusterError struct {
	Cluster federation.ClusterName
	Cause   error
}

func (e *ClusterError) Error() string { return string(e.Cluster) + ": " + e.Cause.Error() }
func (e *ClusterError) Unwrap() error { return e.Cause }

// Spent says that a target's retry budget or circuit breaker is exhausted, which lasts for seconds.
func Spent(err error) bool {
	return errors.Is(err, resilience.ErrBudget) || errors.Is(err, resilience.ErrFull) || errors.Is(err, resilience.ErrBacklog)
}
