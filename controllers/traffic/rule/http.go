package rule

import (
	"k8s.io/utils/ptr"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// httpPolicy fills in the fields that spec.retries leaves out. An explicit 0 or empty list holds.
func httpPolicy(spec *api.HTTPRules) federation.HTTPPolicy {
	if spec == nil {
		return federation.HTTPPolicy{}
	}
	policy := federation.HTTPPolicy{Timeout: duration(spec.Timeout), PerTryTimeout: duration(spec.PerTryTimeout)}
	var reads []federation.HTTPRead
	for _, read := range ptr.Deref(spec.Reads, nil) {
		reads = append(reads, federation.HTTPRead(read))
	}
	if policy.Reads = federation.ReadsOf(reads); spec.Session != nil {
		policy.Session = federation.HTTPSession(*spec.Session)
	}
	if spec.Retries == nil {
		return policy
	}
	retries := federation.DefaultHTTPRetries()
	retries.Backoff = duration(spec.Retries.Backoff)
	if spec.Retries.Attempts != nil {
		retries.Attempts = int(*spec.Retries.Attempts)
	}
	if spec.Retries.Codes != nil {
		retries.Codes = nil
		for _, code := range spec.Retries.Codes {
			retries.Codes = append(retries.Codes, int(code))
		}
	}
	policy.Retries = &retries
	return policy.Canonical()
}
