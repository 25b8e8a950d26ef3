// Package decide groups the decisions of the control plane: routes, the liveness of clusters, fences, rollouts, plans, drills,
// and whether a cluster may take traffic. Each is a function from values and a time to values.
//
// Its packages may import federation and dataplane. They have no clock, goroutine or connection.
package decide
