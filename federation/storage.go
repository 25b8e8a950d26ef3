package federation

import (
	"fmt"
	"slices"
)

// Storage says whether an export's pods keep data. It is empty while that is unknown: the Service has had no pod, no
// other cluster exports it, or the stored export does not tell.
type Storage string

// The kinds of Storage.
const (
	// StorageNone is pods that mount no writable volume claim, or endpoints that are no pods.
	StorageNone Storage = "None"
	// StorageClaims is pods that mount a writable volume claim.
	StorageClaims Storage = "Claims"
)

func (e *Export) storage() Storage {
	if e.Properties == nil {
		return ""
	}
	return e.Properties.Storage
}

// IsStandby says whether the export is kept from serving because another copy of its data may exist.
func (e *Export) IsStandby() bool { return e.Properties != nil && e.Properties.Standby }

// Standby says whether a cluster's export, whose pods have that storage, must not serve while no policy places the service. exports
// are the published ones, sorted by Order. original is the cluster that serves instead, and empty if that has ended its export.
//
// An export stays a standby when the original goes, because it lacks the original's data.
func Standby(self ClusterName, storage Storage, exports []Export) (original ClusterName, is bool) {
	own := slices.IndexFunc(exports, func(e Export) bool { return e.Cluster == self })
	was := own >= 0 && exports[own].IsStandby()
	if storage == StorageNone || HeadlessService(exports) {
		return "", false
	}
	olderIsStateless := false // it may be the one that this export has waited for, while its storage was unknown
	for i := range exports {
		switch e := &exports[i]; {
		case i == own || e.IsStandby():
		case e.storage() == StorageNone:
			olderIsStateless = olderIsStateless || i < own
		case (was || own < 0 || i < own) && (storage == StorageClaims || e.storage() == StorageClaims):
			return e.Cluster, true
		}
	}
	return "", was && !olderIsStateless
}

// Rivals lists the clusters whose copy of a service's data might serve beside that of the active cluster, or in its place, if the fence were lifted now.
func Rivals(active ClusterName, exports []Export) (out []ClusterName) {
	if HeadlessService(exports) || !slices.ContainsFunc(exports, func(e Export) bool { return e.Cluster == active && e.storage() == StorageClaims }) {
		return nil
	}
	for i := range exports {
		if e := &exports[i]; e.Cluster != active && !e.IsStandby() && e.storage() != StorageNone {
			out = append(out, e.Cluster)
		}
	}
	return out
}

// Places says whether the policy names a service, and says which cluster serves it: with an active cluster, an order or weights.
func (v *PolicyVersion) Places(service ServiceName) bool {
	return v.Scope == ScopeName && slices.Contains(v.Targets, service) && (v.preferences() > 0 || len(v.Callers) > 0)
}

// PlacementAdvice says what to write, so that a standby of a service may serve.
func PlacementAdvice(service ServiceName) string {
	return fmt.Sprintf("apply a RoutingPolicy with `targetRefs: [{name: %s}]` in an author: with `active: {cluster: NAME}` if one copy takes the writes, "+
		"or with `regions` or `clusters` if any copy may serve", service.Name)
}
