package schema

import (
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Removals is the kind of admissions/<author>/<cluster>/removed/v1. The keys lie among the admissions, so
// that the role which a store already gives an author covers them. KindOf says Admissions.
const Removals Kind = "removals"

type removalValue struct {
	header
	TrustDomain federation.TrustDomain `json:"trustDomain"`
	Reason      string                 `json:"reason"`
	Time        time.Time              `json:"time"`
	// Records are those of rollouts and drills that stay in force under the removed cluster's signature.
	Records []Digest `json:"records,omitempty"`
}

// SnapshotRemoval is a removal that a client has accepted. It has no signature, because it must outlive
// its author's membership and CA.
type SnapshotRemoval struct {
	Cluster     federation.ClusterName `json:"cluster"`
	TrustDomain federation.TrustDomain `json:"trustDomain"`
	Author      federation.ClusterName `json:"author"`
	Reason      string                 `json:"reason"`
	Time        time.Time              `json:"time"`
}

// EncodeRemoval encodes a removal that endorses records.
func EncodeRemoval(r federation.Removal, records ...Digest) ([]byte, error) {
	return encodeValue(removalValue{header{schemaVersion}, r.TrustDomain, r.Reason, r.Time.UTC().Truncate(time.Second), records}, nil)
}

// EndorsedRecords returns those of a removal that DecodeRemoval has accepted.
func EndorsedRecords(data []byte) []Digest {
	var v removalValue
	_ = decodeValue(data, &v)
	return v.Records[:min(len(v.Records), MaxEndorsedRecords)]
}

// DecodeRemoval decodes and validates a removal.
func DecodeRemoval(at Ref, data []byte) (federation.Removal, error) {
	var v removalValue
	if err := decodeValue(data, &v); err != nil {
		return federation.Removal{}, err
	}
	r := federation.Removal{Cluster: federation.ClusterName(at.Name), TrustDomain: v.TrustDomain, Author: at.Cluster, Reason: v.Reason, Time: v.Time.UTC()}
	if !ValidKeyPart(string(v.TrustDomain)) {
		r.TrustDomain = "" // it is only shown, and must not keep a removal from counting
	}
	if r.Cluster == r.Author {
		return r, errors.New("a cluster cannot remove itself")
	}
	return r, federation.ValidateRemovalReason(v.Reason)
}
