package federation

import (
	"errors"
	"fmt"
)

// MaxPolicyList bounds each list of a policy's version: targets, regions, labels. The API
// admits fewer; what is beyond was not written through it.
const MaxPolicyList = 64

// Validate says what keeps a policy from being meant, whoever wrote it. Admission says the
// same of most of it; every reader of the policy store asks again, and keeps the last good one.
func (p Policy) Validate() error {
	if err := p.PolicyVersion.Validate(p.ID); err != nil {
		return err
	}
	for _, v := range p.History {
		if err := v.Validate(p.ID); err != nil {
			return fmt.Errorf("generation %d: %w", v.Generation, err)
		}
	}
	return nil
}

// Validate says what keeps a version of the policy id from being meant.
func (v PolicyVersion) Validate(id PolicyID) error {
	for name, n := range map[string]int{
		"targets": len(v.Targets), "labels": len(v.Labels), "regions": len(v.Regions), "region weights": len(v.Weights),
		"clusters": len(v.Clusters), "cluster weights": len(v.ClusterWeights), "failure codes": len(v.FailureCodes), "services in near": len(v.Near), "settings in reset": len(v.Reset),
		"allowed regions": len(v.Residency.AllowedRegions), "denied regions": len(v.Residency.DeniedRegions),
		"allowed jurisdictions": len(v.Residency.AllowedJurisdictions), "denied jurisdictions": len(v.Residency.DeniedJurisdictions),
	} {
		if n > MaxPolicyList {
			return fmt.Errorf("policy with %d %s, at most %d are allowed", n, name, MaxPolicyList)
		}
	}
	switch {
	case v.Scope == ScopeName && len(v.Targets) == 0:
		return errors.New("policy without a target")
	case v.Scope == ScopeFederation && id != DefaultsOf(id.Origin):
		return errors.New("policy for the whole federation that is no MeshFederation's")
	case len(v.Regions) > 0 && len(v.Weights) > 0:
		return errors.New("policy with both an order of regions and weights")
	}
	for _, t := range v.Targets {
		if t.Namespace != id.Namespace {
			return fmt.Errorf("policy with the target %s, which lies outside its namespace", t)
		}
	}
	for _, code := range v.FailureCodes {
		if code < MinRetryCode || code > MaxRetryCode {
			return fmt.Errorf("policy with the failure code %d, %d to %d are allowed", code, MinRetryCode, MaxRetryCode)
		}
	}
	if err := v.HTTP.Validate(); err != nil {
		return fmt.Errorf("policy whose http has %w", err)
	}
	seen := map[Region]bool{}
	for _, r := range v.Regions {
		if seen[r] {
			return fmt.Errorf("policy whose failover goes round in a circle: region %s stands twice in its order", r)
		}
		seen[r] = true
	}
	return errors.Join(v.validateClusters(), v.validateCallers(id))
}
