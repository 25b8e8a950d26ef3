// Package serviceimport makes exported services reachable in this cluster: the
// ServiceImport, its derived Service, and EndpointSlices that name the local
// gateways. A headless import has a Service for each pod instead, and EndpointSlices that give
// DNS the pods' addresses.
//
// It owns those objects and the allotment of egress ports. It leaves to the
// gateways where a connection goes, and alone whatever it did not create.
//
// Reconcile is called by controller-runtime's workers, on every replica: standbys
// tell their engine the ports that the leader allotted, and write nothing.
//
// Invariants:
//  1. A service port keeps its egress port as long as it is imported, over restarts
//     too: the annotation is written before any gateway is told to listen.
//  2. Slices never become empty on account of gateways: one is taken out only if
//     another is left: when it is silent or declines, else 3 s after it was last seen.
//     One that still serves its open connections stays as terminating.
//  3. An import is deleted only if the store has been read in full and holds no
//     export of it that this cluster may call.
//  4. A pod with a hostname keeps its cluster IP while its cluster lists it, and for
//     podRetention after that.
//  5. No slice has both a Service's label and the MCS labels: Istio would ignore it, and Envoy
//     Gateway would not find it by the import. Of a headless import's slices, only those meant
//     for DNS have the MCS labels.
//  6. UDP ports have slices of their own. These never name a connected gateway that does not
//     carry UDP, even if that empties them, and nothing about UDP changes the slices for TCP.
//  7. A deleted import's cluster IPs lead nowhere, and are its own again if it returns within
//     addressRetention. No finalizer holds them.
//  8. DNS gets an address after its slices are written, and a pod's new address propagationDelay later. A pod's
//     Service is deleted after DNS has lost its address.
package serviceimport
