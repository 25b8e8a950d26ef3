// Package federation makes this cluster a member: it turns the MeshFederation into
// certificates, settings of the engine and a truthful status.
//
// It owns MeshFederation's status and finalizer, and publishes spec.defaults and spec.exporters. It leaves to
// the engine everything that the settings set in motion, and each other job to an internal package:
//   - credentials: the certificates, and access to the policy store;
//   - membership: founding or joining the federation;
//   - exposure: the gateways' Services, addresses and scaling.
//
// Each returns a value and its condition. configure.go builds the engine's settings from the values, and
// status.go writes the conditions.
//
// Reconcile is called by one worker of controller-runtime in every replica. Only the leader writes.
//
// Invariants:
//  1. One MeshFederation is in force: the oldest. Others change nothing.
//  2. A step that fails is told in a condition, and what worked before stays.
//  3. Status is patched once a round, and not for an age alone.
package federation
