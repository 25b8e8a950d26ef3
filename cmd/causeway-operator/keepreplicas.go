package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/causeway-mesh/causeway/cmd/internal/replicas"
)

// keepReplicasCommand is what the chart runs before Argo CD applies gateways with an autoscaler.
func keepReplicasCommand() *cobra.Command {
	var kubeconfig, namespace string
	cmd := &cobra.Command{
		Use:   "keep-replicas",
		Short: "Keep the number of gateways when their manifest leaves it to an autoscaler",
		Long: `Preserve the current number of gateway replicas when their manifest stops setting it,
because an autoscaler takes over. Kubernetes would otherwise reset the number to 1. With
gateway.autoscaling.enabled, the chart runs this before each sync of Argo CD. It waits at
most a minute for the API server.`,
		Example: "  causeway-operator keep-replicas --kubeconfig ~/.kube/config",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), time.Minute)
			defer cancel()
			c, err := directClient(kubeconfig)
			if err != nil {
				return err
			}
			return replicas.Keep(ctx, c, namespace)
		},
	}
	cmd.Flags().StringVar(&kubeconfig, "kubeconfig", "", "path to the cluster's kubeconfig file (default: the pod's service account)")
	cmd.Flags().StringVar(&namespace, "namespace", envOr("POD_NAMESPACE", "causeway-system"), "namespace in which Causeway is installed (env POD_NAMESPACE)")
	return cmd
}
