package export

import (
	"sigs.k8s.io/controller-runtime/pkg/controller"

	"github.com/causeway-mesh/causeway/controllers/trigger"
)

// options lets the controller run on standbys too: it feeds their engines. Its workers mostly wait
// for the policy store, which takes the exports of all of them in one transaction.
func options() controller.Options {
	everywhere := false
	return controller.Options{NeedLeaderElection: &everywhere, MaxConcurrentReconciles: 16, NewQueue: trigger.Queue}
}
