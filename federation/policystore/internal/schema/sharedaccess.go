package schema

import (
	"errors"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// SharedAccess is the kind of the key exports/<cluster>/<namespace>/<name>/access. It lies among the cluster's exports so
// that its role in the store covers it already.
const SharedAccess Kind = "access"

// sharedAccessValue has policies in the JSON of the gateways' kept table, which is a stored format too.
type sharedAccessValue struct {
	header
	Policies []access.Policy    `json:"policies"`
	TooLarge bool               `json:"tooLarge"`
	Lifted   bool               `json:"lifted"`
	Kept     []access.Inherited `json:"kept"`
}

// EncodeSharedAccess encodes over old, the value that the key holds.
func EncodeSharedAccess(s access.Shared, old []byte) ([]byte, error) {
	return encodeValue(sharedAccessValue{header{schemaVersion}, s.Policies, s.TooLarge, s.Lifted, s.Kept}, old)
}

// DecodeSharedAccess decodes and validates what a cluster tells about access to a service.
func DecodeSharedAccess(at Ref, data []byte) (access.Shared, error) {
	var v sharedAccessValue
	if err := decodeValue(data, &v); err != nil {
		return access.Shared{}, err
	}
	if slices.ContainsFunc(v.Kept, func(kept access.Inherited) bool { return len(kept.Owners) == 0 }) {
		return access.Shared{}, errors.New("kept access rules without an owner")
	}
	return access.Shared{
		Cluster: at.Cluster, Service: federation.ServiceName{Namespace: at.Namespace, Name: at.Name},
		Policies: v.Policies, TooLarge: v.TooLarge, Lifted: v.Lifted, Kept: v.Kept,
	}, nil
}
