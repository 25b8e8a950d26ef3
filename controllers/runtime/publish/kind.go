package publish

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Kind is what differs between the published kinds. O is a pointer to the API type. All functions
// of one reconcile get the same view. Only Expires, Summarize and StatusWritten may be nil.
type Kind[O client.Object] struct {
	// New and NewList return an empty object and an empty list.
	New     func() O
	NewList func() client.ObjectList
	// Conditions returns the conditions in an object's status.
	Conditions func(O) []metav1.Condition

	// Publish brings the store up to date with an object and records the outcome in its status,
	// in memory. After an error the status is not written.
	Publish func(context.Context, *reconcile.View, O) (ctrl.Result, error)
	// Summarize sets the condition Ready from the rest of the status, in memory.
	Summarize func(O)
	// StatusWritten is called after the status that Publish has set was patched.
	StatusWritten func(before, after O)
	// Expires says whether an object's work is over, and when the object is then to be deleted.
	// Such an object is not published any more.
	Expires func(context.Context, O) (at time.Time, over bool)

	// Withdraw removes the value of a deleted object from the store, if it may have one there.
	Withdraw func(context.Context, *reconcile.View, O) error
	// NotWithdrawn sets the condition that says that the store has forbidden Withdraw, in memory.
	NotWithdrawn func(o O, message string)

	// Stored lists the objects for which the store holds a value of this cluster.
	Stored func(*reconcile.View) []types.NamespacedName
	// Remove removes such a value from the store, after its object has gone.
	Remove func(context.Context, *reconcile.View, types.NamespacedName) error
}
