package check

// checkHTTPRules fails for each rule of an HTTPRoute or GRPCRoute whose requests get status 500, on all imports or on one.
// It warns of the cluster's routes that have no effect.
func checkHTTPRules(j judge) []Result {
	if j.Status.Err != nil || j.leaderless {
		return nil // the check of the leader says so
	}
	var out []Result
	for _, rule := range j.Status.Value.FailingHTTPRules {
		if j.Service == nil || rule.Service == j.Service.Name.String() {
			out = append(out, httpRule.fail("requests to %s get status 500 by %s: %s", rule.Service, rule.Name, rule.Why).
				fix("Fix the route or its backend. `causewayctl explain %s` lists the rules.", rule.Service))
		}
	}
	for _, warning := range j.Status.Value.HTTPRouteWarnings {
		out = append(out, httpRule.warn("%s", warning).fix("Fix the cause. Requests for a port without routes go to its own import."))
	}
	return bounded(httpRule, out)
}
