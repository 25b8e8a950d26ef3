// Package traffic groups the controllers of the objects that move traffic: RoutingPolicies, EffectivePolicies, Drains,
// FailoverDrills, and the holds of manual failback.
//
// Its packages may import service and runtime.
package traffic
