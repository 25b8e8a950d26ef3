package schema

import (
	"errors"
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// These keys lie among an author's admissions and policies, so that its role in the store covers them
// already.
const (
	// Charters is the kind of admissions/<author>/charter. KindOf says Admissions.
	Charters Kind = "charter"
	// Inherited is the kind of policies/<heir>/<origin>/<namespace>/<name>, whose value is a policy or, under
	// federation.ExportRulesOf, export rules. KindOf says Policies.
	Inherited Kind = "inherited"
)

type charterValue struct {
	header
	federation.Charter
}

// EncodeCharter encodes a charter over old, the value that its key holds.
func EncodeCharter(c federation.Charter, old []byte) ([]byte, error) {
	value, err := encodeValue(charterValue{header{schemaVersion}, c}, old)
	if err == nil && len(value) > MaxValueBytes-signatureReserve {
		err = fmt.Errorf("%w: %d bytes, at most %d are allowed", ErrTooLarge, len(value), MaxValueBytes-signatureReserve)
	}
	return value, err
}

// DecodeCharter decodes and validates a charter of a federation.
func DecodeCharter(federationName string, data []byte) (federation.Charter, error) {
	var v charterValue
	if err := decodeValue(data, &v); err != nil {
		return federation.Charter{}, err
	}
	errs := []error{v.Validate()}
	for _, a := range v.Anchors {
		errs = append(errs, identity.CheckBundle(federation.ClusterTrustDomain(federationName, a.Cluster), []byte(a.Bundle)))
	}
	return v.Charter, errors.Join(errs...)
}
