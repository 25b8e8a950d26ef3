// Package engine drives an operator's control loop. It gathers settings and local endpoints from the
// controllers, members, exports and policies from the policy store, health from gossip and reports from
// the gateways. After each change it runs one step of federation/reconcile, and delivers the
// result: a table to the gateways, health to gossip, a View to readers.
//
// It owns the lifecycles of the store client and of the cluster's gossip member. It leaves the decisions
// to reconcile, rollouts and drills to its subpackages coordinator and drillagent, and everything that
// is written to the API server to the controllers.
//
// All methods may be called from any goroutine. Run is the only writer of View;
// View never blocks.
//
// Invariants:
//  1. Only an engine that leads publishes, gossips or writes to the store. No table follows StepDown.
//  2. Nothing that was read from the store in one leader term, or one federation, is used in the next.
//  3. A callback of the store client, gossip or the route feed waits for a round only to step down.
package engine
