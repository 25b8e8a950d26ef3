package access

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Rule is one entry of a policy's allow list. A call matches if it is in every list that is not empty.
type Rule struct {
	Clusters []federation.ClusterName `json:",omitempty"`
	Regions  []federation.Region      `json:",omitempty"`
	Callers  []Caller                 `json:",omitempty"`
}

// Equal says whether two rules have the same lists in the same order.
func (r Rule) Equal(o Rule) bool {
	return slices.Equal(r.Clusters, o.Clusters) && slices.Equal(r.Regions, o.Regions) && slices.Equal(r.Callers, o.Callers)
}

// Policy is what one AccessPolicy says about a service that it selects.
type Policy struct {
	// Name is the AccessPolicy's. Its namespace is the service's.
	Name string
	// Audit reports the calls that the policy would refuse, and neither allows nor refuses any.
	Audit bool `json:",omitempty"`
	// CallerHeader gives the service's HTTP pods the caller in a header.
	CallerHeader bool   `json:",omitempty"`
	Allow        []Rule `json:",omitempty"`
	// Ref marks a stand-in for policies that the policy store has under a key of their own. A stand-in allows nobody.
	Ref string `json:",omitempty"`
}

// Equal says whether two policies differ in nothing.
func (p Policy) Equal(o Policy) bool {
	return p.Name == o.Name && p.Audit == o.Audit && p.CallerHeader == o.CallerHeader && p.Ref == o.Ref && slices.EqualFunc(p.Allow, o.Allow, Rule.Equal)
}

// Rules are the compiled policies of one exported service. All methods accept a nil receiver.
type Rules struct {
	policies          []Policy
	defaultDeny       bool
	callerHeader      bool
	enforced, audited *index // nil without a policy of that mode
}

// Compile returns the rules of a service from the policies that select it, which the caller must not
// change afterwards. defaultDeny refuses every call unless one of the policies is enforced. The result
// is nil if there is neither a policy nor defaultDeny.
func Compile(policies []Policy, defaultDeny bool) *Rules {
	if len(policies) == 0 && !defaultDeny {
		return nil
	}
	r := &Rules{policies: policies, defaultDeny: defaultDeny}
	for _, p := range policies {
		r.callerHeader = r.callerHeader || p.CallerHeader
		if p.Audit {
			r.audited = r.audited.add(p)
		} else {
			r.enforced = r.enforced.add(p)
		}
	}
	return r
}

// Policies returns the policies that were compiled. The caller must not change them.
func (r *Rules) Policies() []Policy {
	if r == nil {
		return nil
	}
	return r.policies
}

// DefaultDeny returns the defaultDeny that was compiled.
func (r *Rules) DefaultDeny() bool { return r != nil && r.defaultDeny }

// CallerHeader says whether any policy asks for the caller in a header.
func (r *Rules) CallerHeader() bool { return r != nil && r.callerHeader }

// Restricts says whether the rules can refuse a call.
func (r *Rules) Restricts() bool { return r != nil && (r.defaultDeny || r.enforced != nil) }

// Guarded says whether only a gateway that knows access rules may serve the service. Any other would
// admit calls that must be refused, or pass on a forged caller header.
func (r *Rules) Guarded() bool { return r.Restricts() || r.CallerHeader() }

// NeedsCallers says whether calling clusters have to identify their callers: a rule of either mode
// names some, or a policy asks for the header.
func (r *Rules) NeedsCallers() bool {
	return r != nil && (r.callerHeader || r.enforced.namesCallers() || r.audited.namesCallers())
}

// Equal says whether two were compiled from the same input.
func (r *Rules) Equal(o *Rules) bool {
	return r == o || r.CompiledFrom(o.Policies(), o.DefaultDeny())
}

// CompiledFrom says whether Compile would return equal rules for this input.
func (r *Rules) CompiledFrom(policies []Policy, defaultDeny bool) bool {
	return r.DefaultDeny() == defaultDeny && SamePolicies(r.Policies(), policies)
}
