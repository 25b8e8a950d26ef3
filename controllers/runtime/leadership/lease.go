package leadership

import (
	"strconv"
	"strings"
	"uuid"

	coordinationv1 "k8s.io/api/coordination/v1"
)

const (
	// LeaseName is the name of the Lease, in the operator's namespace.
	LeaseName = "causeway-operator"
	// epochAnnotation on the Lease holds the epoch of the latest leader term.
	epochAnnotation = "federation.causeway.dev/epoch"
)

// newHolder returns a holder identity that no earlier run of the replica has used.
func newHolder(replica string) string { return replica + "_" + uuid.New().String() }

// Leader returns the replica that holds the Lease, or "" if none does.
func Leader(lease *coordinationv1.Lease) string {
	if lease.Spec.HolderIdentity == nil {
		return ""
	}
	replica, _, _ := strings.Cut(*lease.Spec.HolderIdentity, "_")
	return replica
}

// epochOf returns 0 for a Lease without a valid epoch.
func epochOf(lease *coordinationv1.Lease) uint64 {
	n, err := strconv.ParseUint(lease.Annotations[epochAnnotation], 10, 64)
	if err != nil {
		return 0
	}
	return n
}
