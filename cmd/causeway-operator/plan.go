package main

import (
	"encoding/json"
	"errors"
	"fmt"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/traffic/policy"
	"github.com/causeway-mesh/causeway/federation"
)

// parsePolicy reads a RoutingPolicy as its controller would publish it.
func parsePolicy(self federation.ClusterName, raw []byte) (federation.Policy, error) {
	var o api.RoutingPolicy
	if err := json.Unmarshal(raw, &o); err != nil {
		return federation.Policy{}, fmt.Errorf("reading the RoutingPolicy: %w", err)
	}
	if o.Namespace == "" || o.Name == "" {
		return federation.Policy{}, errors.New("the RoutingPolicy has no namespace or no name")
	}
	return policy.Wanted(self, &o)
}

// formatPolicy returns the spec of a RoutingPolicy that asks the same as p.
func formatPolicy(p federation.Policy) json.RawMessage {
	text, _ := json.Marshal(policy.SpecOf(p)) // strings, numbers and durations cannot fail
	return text
}
