package forward

import (
	"context"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

// Targets chooses and reaches the targets of one request.
type Targets interface {
	// Offer passes the candidates of one round to its Try, in order, until that returns false. An iterator
	// behind an interface would cost each request several allocations.
	Offer(context.Context, *Round)
	// Send sends the request to a candidate, and waits for the head of the response. The try is nil unless the
	// candidate has accepted; a *LostError then says that a pod may have got the request nevertheless.
	Send(context.Context, balance.Candidate, Attempt) (*Try, error)
	// Release closes the open try.
	Release()
	// Failed takes the end of a candidate's tries. denied says that access rules refuse the client there, and
	// late that the candidate may accept in another round.
	Failed(balance.Candidate, error) (denied, late bool)
	// KeepsReads says whether a read that a pod of the cluster has failed must be retried there, because another cluster's
	// answer might lack what the client has written.
	KeepsReads(federation.ClusterName) bool
	// Exhausted is the error of a round in which no target has answered. last is nil if none was tried.
	Exhausted(last error) error
}

// Attempt is what Targets needs to know of a request's earlier tries.
type Attempt struct {
	// Times multiplies the timeout for the acceptance.
	Times time.Duration
	// Until is when the search for a target that accepts ends.
	Until time.Time
	// Repeatable says that the request may reach pods in two clusters, and Stale that it has met a closing connection.
	Repeatable, Stale bool
	// Retry says that the candidate's cluster has failed the request, so this try needs retry budget.
	Retry bool
	// FailedAt is the cluster in which a pod has first failed the request, if one has. Its budget pays for each further try.
	// A link or a pod that dies takes all requests along at once, and they may all go elsewhere.
	FailedAt federation.ClusterName
	// Avoid are the pods there that have failed it last; 0 is none.
	Avoid [4]uint32
}

// Try is a request that a cluster has accepted.
type Try struct {
	*httpproxy.Try
	Cluster federation.ClusterName
	// First is the head of the response, with what has come behind it.
	First httpproxy.Part
	// Pod is the pod that has got the request; zero where that is not known.
	Pod httpproxy.Choice
	// Stream carries the request; nil within our own cluster.
	Stream *tunnel.Stream
}
