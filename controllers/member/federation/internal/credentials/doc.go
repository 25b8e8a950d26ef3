// Package credentials provides the operator's identity and its access to the policy store.
//
// It owns the Certificates of operator and gateways, the ConfigMap with the cluster's own roots, and the
// conditions IdentityReady, PolicyStoreReady and CertificatesFresh. It leaves signing to cert-manager, and
// the built-in store's Secrets to controllers/member/builtinstore.
//
// An Issuance and a Store serve one MeshFederation, from one goroutine.
//
// Invariants:
//  1. If a Secret is deleted or damaged, its last valid content stays in use, and the condition reports the fault.
//  2. Only Issuance.Reconcile writes to the API server.
package credentials
