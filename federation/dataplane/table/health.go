package table

// ServiceHealth is what a service's health path tells a load balancer outside the cluster.
type ServiceHealth struct {
	Healthy bool
	// Reason is one word for people: Serving, NoReadyEndpoints, Drill, Drained, or LastResort for
	// a cluster that is drained while no other one can take its clients.
	Reason string
}
