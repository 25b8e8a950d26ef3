package schema

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// AccessPolicies is the kind of the key exports/<cluster>/<namespace>/<digest>/rules. It has policies that the
// cluster's SharedAccess values in the namespace refer to, so that they are stored once.
const AccessPolicies Kind = "rules"

// minApartBytes is the size from which policies get a key of their own. It is about that of a value's signature.
const minApartBytes = 1 << 10

type accessPoliciesValue struct {
	header
	Policies []access.Policy `json:"policies"`
}

// EncodeAccessPolicies encodes the policies that a stand-in refers to.
func EncodeAccessPolicies(policies []access.Policy) ([]byte, error) {
	return encodeValue(accessPoliciesValue{header{schemaVersion}, policies}, nil)
}

// DecodeAccessPolicies is the inverse of EncodeAccessPolicies.
func DecodeAccessPolicies(data []byte) ([]access.Policy, error) {
	var v accessPoliciesValue
	if err := decodeValue(data, &v); err != nil {
		return nil, err
	}
	if len(v.Policies) == 0 { // in the place of a stand-in, it would open the service
		return nil, errors.New("empty list of access policies")
	}
	return v.Policies, nil
}

// SplitSharedAccess returns a compact value with stand-ins for its large runs of policies, and those runs by the stand-ins' Ref.
// A reader that does not know stand-ins takes them for policies that allow nobody.
func SplitSharedAccess(s access.Shared) (_ access.Shared, apart map[string][]access.Policy) {
	if !s.Compact {
		return s, nil
	}
	apart = map[string][]access.Policy{}
	return replacePolicies(s, func(policies []access.Policy) (out []access.Policy) {
		for _, run := range runsOf(policies) {
			text := access.Encoded(run)
			if len(text) < minApartBytes {
				out = append(out, run...)
				continue
			}
			sum := sha256.Sum256(text)
			ref := hex.EncodeToString(sum[:16])
			stamps := slices.ContainsFunc(run, func(p access.Policy) bool { return p.CallerHeader })
			apart[ref], out = run, append(out, access.Policy{Name: run[0].Name, CallerHeader: stamps, Ref: ref})
		}
		return out
	}), apart
}

// JoinSharedAccess is the inverse of SplitSharedAccess. A stand-in stays if find returns nothing for it.
func JoinSharedAccess(s access.Shared, find func(ref string) []access.Policy) access.Shared {
	left := maxStandIns
	return replacePolicies(s, func(policies []access.Policy) (out []access.Policy) {
		for _, p := range policies {
			var run []access.Policy
			if p.Ref != "" && left > 0 {
				run, left = find(p.Ref), left-1
			}
			switch {
			case run == nil:
				out = append(out, p)
			case len(policies) == 1:
				return run // shared with the namespace's other services
			default:
				out = append(out, run...)
			}
		}
		return out
	})
}

// maxStandIns bounds the stand-ins of one value that a reader replaces. No writer needs more.
const maxStandIns = access.MaxSharedBytes / minApartBytes

// replacePolicies returns a copy of s in which each list of policies is replaced.
func replacePolicies(s access.Shared, replace func([]access.Policy) []access.Policy) access.Shared {
	s.Policies, s.Kept = replace(s.Policies), slices.Clone(s.Kept)
	for i := range s.Kept {
		s.Kept[i].Policies = replace(s.Kept[i].Policies)
	}
	return s
}

// runsOf cuts a list around each large policy, and between small ones at places that their names decide. The lists
// of two services that differ in a few policies therefore have most runs in common.
func runsOf(policies []access.Policy) (runs [][]access.Policy) {
	start, size := 0, 0
	cut := func(end int) {
		if end > start {
			runs = append(runs, policies[start:end:end])
		}
		start, size = end, 0
	}
	for i := range policies {
		own := len(access.Encoded(policies[i : i+1]))
		if own >= minApartBytes {
			cut(i)
		}
		size += own
		if own >= minApartBytes || size >= minApartBytes && sha256.Sum256([]byte(policies[i].Name))[0]%4 == 0 {
			cut(i + 1)
		}
	}
	cut(len(policies))
	return runs
}
