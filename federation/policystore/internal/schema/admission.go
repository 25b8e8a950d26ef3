package schema

import (
	"errors"
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// admissionValue is at admissions/<author>/<cluster>/<token>. With the token in the key, a cluster
// that is admitted again has a new key, so a reader can refuse every change to an old one.
type admissionValue struct {
	header
	TrustDomain  federation.TrustDomain  `json:"trustDomain"`
	Bundle       string                  `json:"bundle"`
	Region       federation.Region       `json:"region"`
	Jurisdiction federation.Jurisdiction `json:"jurisdiction"`
	InstanceID   string                  `json:"instanceID"`
}

// EncodeAdmission encodes an admission over old, the value that its key holds.
func EncodeAdmission(a federation.Admission, old []byte) ([]byte, error) {
	return encodeValue(admissionValue{header{schemaVersion}, a.TrustDomain, a.Bundle, a.Location.Region, a.Location.Jurisdiction, a.InstanceID}, old)
}

// DecodeAdmission decodes and validates an admission. AuthorDomain and Revision are left to the caller.
func DecodeAdmission(at Ref, data []byte) (federation.Admission, error) {
	var v admissionValue
	if err := decodeValue(data, &v); err != nil {
		return federation.Admission{}, err
	}
	a := federation.Admission{
		Author: at.Cluster, Cluster: federation.ClusterName(at.Namespace), Token: at.Name, TrustDomain: v.TrustDomain, Bundle: v.Bundle,
		Location: federation.Location{Region: v.Region, Jurisdiction: v.Jurisdiction}, InstanceID: v.InstanceID,
	}
	const maxName = 63
	switch {
	case v.Region == "" || max(len(v.Region), len(v.Jurisdiction), len(v.InstanceID)) > maxName:
		return a, errors.New("admission without a region, or with an overlong region, jurisdiction or instance ID")
	case len(v.Bundle) > federation.MaxAdmissionBundleBytes:
		return a, fmt.Errorf("admission with a bundle of %d bytes, at most %d are allowed", len(v.Bundle), federation.MaxAdmissionBundleBytes)
	}
	return a, identity.CheckBundle(v.TrustDomain, []byte(v.Bundle))
}
