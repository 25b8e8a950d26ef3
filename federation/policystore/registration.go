package policystore

import (
	"fmt"
	"sync/atomic"

	"github.com/causeway-mesh/causeway/federation"
)

// registration knows whether this cluster's name in the store belongs to this cluster, and not to
// another one that was given the same name. Any goroutine may use it.
type registration struct {
	federation string
	cluster    federation.ClusterName
	view       *view

	instance atomic.Pointer[string] // the InstanceID that Register was called with
	left     atomic.Bool            // Unregister was called after the last Register
}

func (r *registration) setInstanceID(id string) { r.instance.Store(&id) }

// instanceID is "" before Register.
func (r *registration) instanceID() string {
	if id := r.instance.Load(); id != nil {
		return *id
	}
	return ""
}

// confirmed reports whether the State shows this cluster's own registration under its name.
func (r *registration) confirmed() bool {
	ours := r.instanceID()
	return ours != "" && r.view.state().Members[r.cluster].InstanceID == ours
}

// check returns ErrNameTaken if holder, the InstanceID in the stored registration, is another
// cluster's. holder is "" if there is no registration with a valid signature.
func (r *registration) check(holder string) error {
	ours := r.instanceID()
	if holder == "" || ours == "" || holder == ours {
		return nil
	}
	return NameTaken(r.federation, r.cluster, holder, ours)
}

// NameTaken is ErrNameTaken with who holds the name, by instance ID, and what to do.
func NameTaken(federationName string, cluster federation.ClusterName, theirs, ours string) error {
	return fmt.Errorf("%w: %q in federation %q belongs to the cluster with instance ID %s, ours is %s; give this cluster another name, or remove the other one's registration",
		ErrNameTaken, cluster, federationName, theirs, ours)
}
