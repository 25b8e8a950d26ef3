// Package runtime groups what all controllers are built from: conditions, finalizers, triggers, caches, leader election,
// and the flow that publishes an object to the policy store.
//
// Its packages import no other group of controllers.
package runtime
