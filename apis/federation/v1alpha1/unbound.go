package v1alpha1

// AnnotationAllowUnbound on a RoutingPolicy lets a planned promotion leave a cluster whose exported Service is not bound, because no
// client there uses its cluster-local name. The value is "true", or the number of the one promotion for which that holds.
const AnnotationAllowUnbound = GroupName + "/allow-unbound"
