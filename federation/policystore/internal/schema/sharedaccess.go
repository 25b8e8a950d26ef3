package schema

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// SharedAccess is the kind of the key exports/<cluster>/<namespace>/<name>/access. It lies among the cluster's exports so
// that its role in the store covers it already.
const SharedAccess Kind = "access"

// sharedAccessValue has policies in the JSON of the gateways' kept table, which is a stored format too.
// Every field is always written: encodeValue keeps the old value of one that is left out.
type sharedAccessValue struct {
	header
	Export      string               `json:"export"`
	Unpublished bool                 `json:"unpublished"`
	Policies    []access.Policy      `json:"policies"`
	TooLarge    bool                 `json:"tooLarge"`
	Version     uint64               `json:"version"`
	Lifting     bool                 `json:"lifting"`
	Retired     bool                 `json:"retired"`
	Lifted      bool                 `json:"lifted"`
	Kept        []access.Inherited   `json:"kept"`
	Residencies []residencyCopyValue `json:"residencies"`
	Deletions   []access.Deletion    `json:"deletions"`
	Compact     bool                 `json:"compact"`
}

type residencyCopyValue struct {
	Origin    federation.ClusterName `json:"origin"`
	Namespace string                 `json:"namespace"`
	Name      string                 `json:"name"`
	Order     uint64                 `json:"order"`
	// Residency is a residencyValue, read as that of a policy.
	Residency     json.RawMessage        `json:"residency"`
	Generation    int64                  `json:"generation,omitempty"`
	Labels        map[string]string      `json:"labels,omitempty"`
	Labelled      federation.ClusterName `json:"labelled,omitempty"`
	LabelledOrder uint64                 `json:"labelledOrder,omitempty"`
	Restored      string                 `json:"restored,omitempty"`
	Retired       bool                   `json:"retired,omitempty"`
}

// maxAccessVersion leaves room for every later change.
const maxAccessVersion = 1 << 53

// EncodeSharedAccess encodes over old, the value that the key holds.
func EncodeSharedAccess(s access.Shared, old []byte) ([]byte, error) {
	v := sharedAccessValue{
		header: header{schemaVersion}, Export: s.Export, Unpublished: s.Unpublished, Policies: s.Policies, TooLarge: s.TooLarge, Version: s.Version,
		Lifting: s.Lifting, Retired: s.Retired, Lifted: s.Lifted, Kept: s.Kept, Deletions: s.Deletions, Compact: s.Compact,
	}
	for i := range s.Residencies {
		c := &s.Residencies[i]
		v.Residencies = append(v.Residencies, residencyCopyValue{
			Origin: c.Source.Origin, Namespace: c.Source.Namespace, Name: c.Source.Name, Order: c.Order, Residency: residencyToValue(c.Residency),
			Generation: c.Generation, Labels: c.Labels, Labelled: c.Labelled, LabelledOrder: c.LabelledOrder, Restored: c.Restored, Retired: c.Retired,
		})
	}
	return encodeValue(v, old)
}

// DecodeSharedAccess decodes and validates what a cluster tells about the restrictions of a service.
func DecodeSharedAccess(at Ref, data []byte) (access.Shared, error) {
	var v sharedAccessValue
	if err := decodeValue(data, &v); err != nil {
		return access.Shared{}, err
	}
	if slices.ContainsFunc(v.Kept, func(kept access.Inherited) bool { return len(kept.Owners) == 0 }) {
		return access.Shared{}, errors.New("kept access rules without an owner")
	}
	for _, kept := range v.Kept {
		for owner, version := range kept.Versions {
			kept.Versions[owner] = min(version, maxAccessVersion)
		}
	}
	s := access.Shared{
		Cluster: at.Cluster, Service: federation.ServiceName{Namespace: at.Namespace, Name: at.Name}, Export: v.Export, Unpublished: v.Unpublished,
		Policies: v.Policies, TooLarge: v.TooLarge, Version: min(v.Version, 2*maxAccessVersion), Lifting: v.Lifting, Retired: v.Retired, Lifted: v.Lifted,
		Kept: v.Kept, Deletions: v.Deletions, Compact: v.Compact,
	}
	for _, c := range v.Residencies[:min(len(v.Residencies), federation.MaxResidencyCopies)] {
		if !ValidKeyPart(string(c.Origin)) {
			return access.Shared{}, errors.New("copy of a residency rule without an origin")
		}
		s.Residencies = append(s.Residencies, federation.ResidencyCopy{
			Source: federation.PolicyID{Origin: c.Origin, Namespace: c.Namespace, Name: c.Name}, Order: c.Order, Residency: readResidency(c.Residency),
			Generation: c.Generation, Labels: c.Labels, Labelled: c.Labelled, LabelledOrder: c.LabelledOrder, Restored: c.Restored, Retired: c.Retired,
		})
	}
	return s, nil
}
