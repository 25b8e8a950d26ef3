// Package accesspolicy puts this cluster's AccessPolicies in force.
//
// It owns what of each policy is in force, and the policies' status. It leaves to the engine
// which rules a service gets, to controllers/service/export what importers are told, and enforcement to the gateways.
//
// It runs on the leader only. It lists and watches the policies itself, and not through the manager's
// cache: that would keep all controllers from starting without the CRD or the right to read it, and may be
// behind when a standby takes over.
//
// Invariants:
//  1. A leader term publishes no route table before it has listed the policies and judged each.
//  2. No call is allowed that the latest spec does not allow. An unknown name matches nobody, and so does a
//     rule beyond the namespace's limit.
//  3. A service that the latest spec selects is governed by the policy, even if a part of that spec is refused.
//  4. A name that has been accepted in a policy never causes that policy to be refused.
//  5. Enforcing a change never waits for a status to be written.
package accesspolicy
