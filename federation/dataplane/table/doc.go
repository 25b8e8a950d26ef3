// Package table holds the values that pass between a cluster's operator and its gateways: the
// route Table that a gateway forwards by, and the GatewayReport that it sends back. They are all
// that a gateway needs of the control plane.
//
// It leaves computing tables to federation/decide/routing and transporting both values to
// federation/dataplane/routefeed, and imports only the packages federation, access and httprule.
//
// A published Table is never changed, so any goroutine may read it and call its methods.
//
// Invariants:
//  1. Same and the Equal methods compare every field: a change that they missed would never
//     reach a gateway.
//  2. Permits decides from the residency rules and the clusters' locations, not from the tiers,
//     so a wrong route cannot send bytes to a forbidden cluster.
package table
