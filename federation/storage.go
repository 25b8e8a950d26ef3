package federation

import (
	"cmp"
	"fmt"
	"slices"
)

// Storage says whether an export shows a sign of data. It is empty while that is unknown: the Service has had no endpoint, no
// other cluster exports it, or the stored export does not tell.
type Storage string

// The kinds of Storage.
const (
	// StorageNone is an export without a sign of data.
	StorageNone Storage = "None"
	// StorageClaims is an export with any sign of data. It is named after the commonest one, a writable volume claim.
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

// HasData says whether any export of a service shows a sign of data.
func HasData(exports []Export) bool {
	return slices.ContainsFunc(exports, func(e Export) bool { return e.storage() == StorageClaims })
}

// Copy is what a cluster knows of its own export, beside what it has published.
type Copy struct {
	Cluster ClusterName
	Storage Storage
	// Waited says that the export was a standby, and Served that it was published in this federation. They count only while the
	// policy store lacks the export.
	Waited, Served bool
	// Idle says that the service's calls go to another export. It counts only at this one's first sign of data.
	Idle bool
	// Vacant says that the export has been seen without an endpoint beside another export, so its data is new.
	Vacant bool
}

// Standby says whether a cluster's export must not serve while no policy places the service. exports are the published ones,
// sorted by Order. original is the cluster that serves instead, and empty if none does.
//
// An export that publishes a sign of data and is no standby thereby holds the service, and all others give way. Of two that hold it,
// the older one stays. A standby stays one when the original goes, because it lacks the original's data.
func Standby(own Copy, exports []Export) (original ClusterName, is bool) {
	if HeadlessService(exports) {
		return "", false
	}
	at := slices.IndexFunc(exports, func(e Export) bool { return e.Cluster == own.Cluster })
	var published Storage
	if at >= 0 {
		published, own.Waited, own.Served = exports[at].storage(), exports[at].IsStandby(), true
	}
	// first finds the oldest other export that serves, and has one of these kinds of storage.
	first := func(kinds ...Storage) (cluster ClusterName, older bool) {
		for i := range exports {
			if e := &exports[i]; i != at && !e.IsStandby() && (len(kinds) == 0 || slices.Contains(kinds, e.storage())) {
				return e.Cluster, at < 0 || i < at
			}
		}
		return "", false
	}
	holder, holderIsOlder := first(StorageClaims)
	server, serverIsOlder := first()
	hasData := own.Storage == StorageClaims
	switch {
	case hasData && published == StorageClaims && !own.Waited:
		is = holderIsOlder
	case holder != "":
		is = true
	case own.Waited: // it goes on only beside a copy that has turned out to have no data, and if it has none itself
		stateless, _ := first(StorageNone)
		is = hasData || stateless == ""
	case server == "": // a new export beside standbys is a rebuilt copy
		is = !own.Served && len(exports) > 0
	case hasData && published == StorageNone: // the copies have been interchangeable until now
		is = own.Idle
	case hasData:
		is = serverIsOlder || own.Vacant && own.Idle
	}
	if !is {
		return "", false
	}
	return cmp.Or(holder, server), true
}

// Rivals lists the clusters whose copy of a service's data might serve beside that of the active cluster, or in its place, if the fence were lifted now.
func Rivals(active ClusterName, exports []Export) (out []ClusterName) {
	if HeadlessService(exports) || !HasData(exports) {
		return nil
	}
	for i := range exports {
		if e := &exports[i]; e.Cluster != active && !e.IsStandby() {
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
