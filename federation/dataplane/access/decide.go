package access

import "github.com/causeway-mesh/causeway/federation"

// Verdict is what happens to a call.
type Verdict uint8

// The verdicts.
const (
	// Allow lets the call through.
	Allow Verdict = iota
	// Audit lets the call through, but it would be refused if the policies in audit mode were the
	// only ones, and enforced.
	Audit
	// Deny refuses the call.
	Deny
)

// Reason is the cause of a Verdict. The values appear in metrics and audit records.
type Reason string

// The reasons. The first two go with Allow, and the others with Audit or Deny.
const (
	// NoPolicy means that no enforced policy selects the service, and the default is to allow.
	NoPolicy Reason = "NoPolicy"
	// RuleMatched means that a rule of an enforced policy matches.
	RuleMatched Reason = "RuleMatched"
	// DefaultDeny means that no enforced policy selects the service, and the default is to deny.
	DefaultDeny Reason = "DefaultDeny"
	// ClusterNotAllowed means that no rule admits any caller of the cluster.
	ClusterNotAllowed Reason = "ClusterNotAllowed"
	// CallerUnknown means that the rules for the cluster name callers, and this one was not identified.
	CallerUnknown Reason = "CallerUnknown"
	// CallerNotAllowed means that the rules for the cluster name other callers.
	CallerNotAllowed Reason = "CallerNotAllowed"
)

// Decision is a verdict with its cause.
type Decision struct {
	Verdict Verdict
	Reason  Reason
	// Policy names the policy of the first matching rule. For Audit and Deny it lists all policies of
	// that mode, separated by commas. It is empty where the default decides.
	Policy string
}

// Allowed says whether the call goes through.
func (d Decision) Allowed() bool { return d.Verdict != Deny }

// Decide judges one call.
func (r *Rules) Decide(from Source) Decision {
	d := Decision{Verdict: Allow, Reason: NoPolicy}
	switch {
	case r == nil:
		return d
	case r.enforced != nil:
		if d.Reason, d.Policy = r.enforced.match(from); d.Reason != RuleMatched {
			d.Verdict = Deny
			return d
		}
	case r.defaultDeny:
		return Decision{Verdict: Deny, Reason: DefaultDeny}
	}
	if r.audited != nil {
		if reason, policy := r.audited.match(from); reason != RuleMatched {
			return Decision{Verdict: Audit, Reason: reason, Policy: policy}
		}
	}
	return d
}

// Admits says whether at least one caller of a cluster may call. region is as in Source.
func (r *Rules) Admits(cluster federation.ClusterName, region federation.Region) bool {
	d := r.Decide(Source{Cluster: cluster, Region: region})
	return d.Allowed() || d.Reason == CallerUnknown
}
