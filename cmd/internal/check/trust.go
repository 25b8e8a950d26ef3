package check

import (
	"maps"
	"slices"
)

const shareRoot = "Give the issuer of %s a CA under the federation's root, or list each other's roots in spec.trustBundles."

// readmit is for clusters that each have a root of their own, which must not be shared.
const readmit = "Make sure that %s is admitted (the check `admission` there), and still has the root CA that it joined with: docs/reference/trust.md#where-a-member-gets-roots-locations-and-authors."

// trustErrors are the certificate errors that the operator meets in the policy store and the gateways on their links, by peer.
func trustErrors(j judge) map[string]string {
	out := map[string]string{}
	maps.Copy(out, j.InUse.Value.Untrusted)
	for _, g := range j.Status.Value.Gateways {
		if g.Connected {
			maps.Copy(out, g.Untrusted)
		}
	}
	for name, paths := range pathsByPeer(j) {
		for _, p := range paths {
			if p.Trust != "" {
				out[name] = p.Trust
			}
		}
	}
	return out
}

// trustResult blames the side that is alone with its CA.
func trustResult(j judge, errs map[string]string, peers []string) []Result {
	if len(errs) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(errs))
	suspect := list(names)
	switch {
	case slices.ContainsFunc(peers, func(name string) bool { return errs[name] == "" }):
	case len(names) > 1:
		suspect = "this cluster"
	default:
		suspect += ", or of this cluster,"
	}
	remedy := shareRoot
	if j.usesAdmissions() {
		remedy = readmit
	}
	return []Result{trust.fail("certificates are rejected between this cluster and %s: %s", list(names), errs[names[0]]).
		fix(remedy+" If the error says that a certificate has expired or is not yet valid, check expiry and clocks there. "+
			"If the cluster no longer exists, run `causewayctl store remove-cluster`.", suspect)}
}

// alone judges a cluster that knows no peer. One with the wrong CA looks the same as the first of a
// federation, because it refuses every other registration.
func alone(j judge, untrusted map[string]string) []Result {
	if len(untrusted) > 0 {
		return trustResult(j, untrusted, nil)
	}
	return []Result{link.ok("no other member is known, so there is no link yet")}
}
