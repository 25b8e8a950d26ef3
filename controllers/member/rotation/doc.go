// Package rotation replaces a cluster's keys without a failed request, and follows the other clusters'
// rotations. `causewayctl trust` only writes a request and reads the progress: the leading operator does the work.
//
// It owns two ConfigMaps (objects.go), the order of the steps (steps.go, store.go), and what is asked of
// cert-manager (prepare.go). It leaves the format and the verification of updates to federation/trust/rotation, and
// putting them in force to controllers/member/federation, which calls Apply.
//
// Only the leading operator runs the controller, one round at a time.
//
// Invariants:
//  1. An update is saved before it is in force, and in force in operator and gateways before it is confirmed.
//  2. No certificate is issued under a new root before every live member has confirmed that root.
//  3. No key is retired while this cluster presents it, or a value in the policy store depends on it.
//  4. Every step can be repeated, and is decided from the objects: any leader can go on with a rotation.
package rotation
