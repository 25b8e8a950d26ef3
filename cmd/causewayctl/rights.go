package main

import (
	"errors"
	"fmt"
	"regexp"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

const rightsPage = "docs/reference/guards.md#who-needs-which-rights"

// refusedRight matches the API server's words for a request that RBAC refuses. Its status has no field for the verb.
var refusedRight = regexp.MustCompile(`cannot (\w+) resource "([^"]+)" in API group "[^"]*" (in the namespace "[^"]+"|at the cluster scope)`)

// nameMissingRights has every command below root say which right it lacks, and what works without that.
func nameMissingRights(root *cobra.Command) {
	for _, cmd := range root.Commands() {
		nameMissingRights(cmd)
	}
	if run := root.RunE; run != nil {
		root.RunE = func(cmd *cobra.Command, args []string) error { return withMissingRight(run(cmd, args)) }
	}
}

func withMissingRight(err error) error {
	refusal, fromAPIServer := errors.AsType[*apierrors.StatusError](err)
	if !fromAPIServer {
		return err
	}
	right := refusedRight.FindStringSubmatch(refusal.Error())
	if right == nil {
		return err
	}
	return fmt.Errorf("%w\nYou lack the right to %s %s %s; %s says who needs which. With the role admin in a namespace, these work for its services: "+
		"`causewayctl explain`, `causewayctl failback`, and `kubectl describe` of a ServiceImport, ServiceExport or RoutingPolicy", err, right[1], right[2], right[3], rightsPage)
}
