package export

import (
	"sigs.k8s.io/controller-runtime/pkg/controller"

	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
)

// options starts the controller on standbys too, so that its caches are full at the election. Its workers mostly wait
// for the policy store, which takes the exports of all of them in one transaction.
func options() controller.Options {
	out := trigger.Fair(16)
	out.NeedLeaderElection = new(false)
	return out
}
