package degraded

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// Outcome is what a caller has got.
type Outcome = sample.Outcome

// The outcomes. Their numbers are part of the route feed.
const (
	// Served is an answer that reports success.
	Served = sample.Served
	// Failed is an error status, a reset or a timeout.
	Failed = sample.Failed
	// Refused is a call that no endpoint has accepted. It goes on to the next target.
	Refused = sample.Refused
	// Abandoned is a client that has left without an answer. One that left within Impatient counts as Canceled.
	Abandoned = sample.Abandoned
	// Canceled is a client that has left before it could expect an answer. It does not count against the target.
	Canceled = sample.Canceled
	// Dropped is a connection that the server has closed without a byte. In a one-way protocol that is normal.
	Dropped = sample.Dropped
	// Declined is a call that was not served, through no fault of the service. It does not count against the
	// target, but it does not show that the target is better than another either.
	Declined = sample.Declined
	// Void is an attempt that was no call.
	Void = sample.Void
	// Reached is an answer whose status says nothing about the service, such as that to a drill's probe.
	Reached = sample.Reached
	// Redirected is a status of 3xx other than 304.
	Redirected = sample.Redirected
	// Unauthorized is 401 or 403.
	Unauthorized = sample.Unauthorized
	// NotFound is 404 or 410.
	NotFound = sample.NotFound
	// Throttled is 429. It may be a quota, so it makes no cluster unhealthy.
	Throttled = sample.Throttled
	// Rejected is any other status that blames the request.
	Rejected = sample.Rejected
)

// OfStatus is the outcome of a response with an HTTP status.
func OfStatus(status int) Outcome {
	switch {
	case status < 300 || status == 304:
		return Served
	case status < 400:
		return Redirected
	case status == 401 || status == 403:
		return Unauthorized
	case status == 404 || status == 410:
		return NotFound
	case status == 429:
		return Throttled
	case status < 500 || status == 501 || status == 505:
		return Rejected
	}
	return Failed
}

type signals = sample.Signals

// Short names for the outcomes and signals of package sample.
const (
	pending, outcomes                        = sample.Pending, sample.Outcomes
	slowness, failures, unanswered, unserved = sample.Slowness, sample.Failures, sample.Unanswered, sample.Unserved
	statuses, answers                        = sample.Statuses, sample.Answers
)

// stepFailures fail a step of a return. Shed calls start no move, because a 429 may be a quota.
const stepFailures = unserved | 1<<Throttled

func symptomOf(o Outcome) federation.Symptom {
	switch {
	case o == pending:
		return federation.SymptomSlow
	case o == Abandoned || o == Canceled:
		return federation.SymptomAbandoned
	case answers.Has(o):
		return federation.SymptomDifferent
	}
	return federation.SymptomFailed
}

// Impatient is how long a client must have waited for its departure to count against a target.
const Impatient = sample.Impatient

// Kind tells calls apart. Its Client and Path are hashes, of which zero is unknown. Write says that the call is of the class
// federation.Writes.
type Kind = sample.Kind

// covers says whether a call is of a kind, in which zero stands for any value.
func covers(k, call Kind) bool {
	return (k.Client == 0 || k.Client == call.Client) && (k.Path == 0 || k.Path == call.Path)
}

// common is what two kinds have in common.
func common(k, o Kind) Kind {
	if k.Client != o.Client {
		k.Client = 0
	}
	if k.Path != o.Path {
		k.Path = 0
	}
	return k
}
